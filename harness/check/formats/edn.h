// Reads the histories that Jepsen and Maelstrom write (history.edn), and Knossos' samples.
//
// The text is a sequence of maps, on their own or in one vector or list. Each map is an event:
//
//   {:type :invoke, :process 2, :f :write, :value [0 3], :time 123, :index 0}
//   {:type :ok, :process 2, :f :write, :value [0 3], :time 140, :index 1}
//
//   :type     :invoke, :ok, :fail (did not happen) or :info (may have happened, or may yet happen)
//   :process  an integer, which stands for a session. Events of other processes (:nemesis) are left
//             out and counted. If they invoke an operation on a key, that is an error
//   :f        :read, :ryw_read, :write, :cas, :delete or :txn
//   :value    what was read or written; nil for a read that is not answered; [from to] for :cas;
//             [[:r k v] [:w k v] [:append k v]] for :txn. If the history has several keys, it is
//             [key value]. If reads are invoked with nil and never with [key nil], there is a
//             single register, and pairs are its values
//   :error    for a :fail. The failure reveals the state if the error is :key-does-not-exist or
//             :precondition-failed, a list that begins with one of them, or one of Maelstrom's
//             codes 20 and 22
//
//   :node     the node that was asked, for descriptions; may be missing
//
// A history with a :ryw_read may also have:
//
//   :session       a session token, or true: the process remembers what it read
//   :need          the index in the request
//   :commit-index  the log index of a finished update
//   :as-of         the log index of the state that a finished read saw
//
// The order of the events is their order in time, as for Knossos. All other members are ignored. A
// read that was answered with nil found nothing, and a write of nil leaves nothing behind: a
// register begins as nil. (Knossos's own registers accept a read of nil whatever they hold.)
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_EDN_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_EDN_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "harness/check/history.h"

namespace tidemark::check {

// Parses a Jepsen history in EDN. Errors: InvalidArgument, with line and column.
absl::StatusOr<History> ParseEdn(std::string_view text);

// Parses Jepsen events written as JSON: one per line, or one array of them.
absl::StatusOr<History> ParseJsonEvents(std::string_view text);
// Returns whether JSON `text` holds Jepsen events, as opposed to the operations of jsonl.h.
bool HasJsonEvents(std::string_view text);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_EDN_H_
