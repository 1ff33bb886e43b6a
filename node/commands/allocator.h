// Sets up jemalloc. Its options, and a check of the address space, take effect before main() in
// every program that links allocator.cc.
#ifndef TIDEMARK_NODE_COMMANDS_ALLOCATOR_H_
#define TIDEMARK_NODE_COMMANDS_ALLOCATOR_H_

namespace tidemark {

// Starts jemalloc's background thread. Without it, freed memory is released only during later
// allocator calls, so an idle node would keep it and a busy node would stall.
void ReturnMemoryInBackground();

// Applies jemalloc's oversize_threshold option to arena 0, which is created too early to get it.
// Does nothing on a node with under 2 GiB, which then releases freed blocks of 8 MiB or more at
// once.
void KeepLargeBlocksForReuse();

}  // namespace tidemark

#endif  // TIDEMARK_NODE_COMMANDS_ALLOCATOR_H_
