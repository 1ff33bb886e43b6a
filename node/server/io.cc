#include "node/server/io.h"

namespace tidemark::server {

Output::Output() = default;
Output::Output(const Output&) = default;
Output::Output(Output&&) noexcept = default;
Output& Output::operator=(const Output& other) { return *this = Output(other); }
Output& Output::operator=(Output&&) noexcept = default;
Output::~Output() = default;

}  // namespace tidemark::server
