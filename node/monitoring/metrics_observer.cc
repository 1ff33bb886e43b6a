#include "node/monitoring/metrics_observer.h"

#include <utility>
#include <variant>

namespace tidemark::monitoring {

void Observer::Emit(const server::Event& event) {
  if (std::holds_alternative<server::DiskIsFull>(event)) disk_full_ = true;
  if (std::holds_alternative<server::DiskHasSpace>(event)) disk_full_ = false;
  const auto* const consensus = std::get_if<raft::Event>(&event);
  if (consensus == nullptr) return;
  if (std::holds_alternative<raft::BecameLeader>(*consensus)) ++elections_won_;
  if (std::holds_alternative<raft::LostLeader>(*consensus)) ++leaders_lost_;
}

void Observer::Stepped(const raft::Raft& raft, Time begun_at, Time now) {
  steps_.Add(now - begun_at);
  // Reset `disk_full_` if the server has restarted within this process (for example with an empty
  // directory), because no DiskHasSpace event is emitted then.
  const raft::BootId before = std::exchange(boot_id_, raft.identity().boot_id);
  if (before != raft::BootId() && before != boot_id_) disk_full_ = false;
  const Index last = raft.log().last_index();
  if (sync_ && last < sync_->index) sync_.reset();  // the entry was dropped
  if (sync_ && raft.durable_index() >= sync_->index) {
    syncs_.Add(begun_at - sync_->begun_at);
    sync_.reset();
  }
  if (!sync_ && raft.durable_index() < last) sync_ = {last, begun_at};
}

void Observer::Expose(Time now, Exposition* out) const {
  out->Metric("tidemark_elections_won_total", "Elections that this node has won.")
      .Add(elections_won_);
  out->Metric("tidemark_leaders_lost_total", "How often this node has lost the leader it followed.")
      .Add(leaders_lost_);
  steps_.Expose("tidemark_step_seconds", "The time of a step, in which no heartbeat is sent.", out);
  syncs_.Expose("tidemark_sync_seconds", "The time until an appended entry is on the disk.", out);
  out->Metric("tidemark_sync_pending_seconds", "How long the present sync has taken so far.")
      .Add(sync_ ? now - sync_->begun_at : Duration());
  out->Metric("tidemark_disk_full", "1 while the disk has no room for entries.").Add(disk_full_);
  out->Metric("tidemark_data_capacity_bytes",
              "The data that this node's memory safely holds; 0 without the memory guard.")
      .Add(data_capacity_);
  out->Metric("tidemark_memory_guard_limits_total",
              "How often this node's memory guard has set a data limit.")
      .Add(guard_limits_);
}

}  // namespace tidemark::monitoring
