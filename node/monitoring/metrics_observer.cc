#include "node/monitoring/metrics_observer.h"

#include <utility>
#include <variant>

namespace tidemark::monitoring {

void MetricsObserver::OnEvent(const server::Event& event) {
  if (std::holds_alternative<server::DiskIsFull>(event)) is_disk_full_ = true;
  if (std::holds_alternative<server::DiskHasSpace>(event)) is_disk_full_ = false;
  const auto* const raft_event = std::get_if<raft::Event>(&event);
  if (raft_event == nullptr) return;
  if (std::holds_alternative<raft::BecameLeader>(*raft_event)) ++elections_won_;
  if (std::holds_alternative<raft::LostLeader>(*raft_event)) ++leaders_lost_;
}

void MetricsObserver::OnStepFinished(const raft::Raft& raft, Time started_at, Time now) {
  step_histogram_.Add(now - started_at);
  // Reset `is_disk_full_` if the server has restarted within this process (for example with an
  // empty directory), because no DiskHasSpace event is emitted then.
  const raft::BootId previous_boot_id = std::exchange(boot_id_, raft.identity().boot_id);
  if (previous_boot_id != raft::BootId() && previous_boot_id != boot_id_) is_disk_full_ = false;
  const Index last_index = raft.log().last_index();
  if (timed_sync_ && last_index < timed_sync_->index) timed_sync_.reset();  // the entry was dropped
  if (timed_sync_ && raft.durable_index() >= timed_sync_->index) {
    sync_histogram_.Add(started_at - timed_sync_->started_at);
    timed_sync_.reset();
  }
  if (!timed_sync_ && raft.durable_index() < last_index) timed_sync_ = {last_index, started_at};
}

void MetricsObserver::Expose(Time now, Exposition* out) const {
  out->BeginMetric("tidemark_elections_won_total", "Elections that this node has won.")
      .AddSample(elections_won_);
  out->BeginMetric("tidemark_leaders_lost_total",
                   "How often this node has lost the leader it followed.")
      .AddSample(leaders_lost_);
  step_histogram_.Expose("tidemark_step_seconds",
                         "The time of a step, in which no heartbeat is sent.", out);
  sync_histogram_.Expose("tidemark_sync_seconds",
                         "The time until an appended entry is on the disk.", out);
  out->BeginMetric("tidemark_sync_pending_seconds", "How long the present sync has taken so far.")
      .AddSample(timed_sync_ ? now - timed_sync_->started_at : Duration());
  out->BeginMetric("tidemark_disk_full", "1 while the disk has no room for entries.")
      .AddSample(is_disk_full_);
  out->BeginMetric("tidemark_data_capacity_bytes",
                   "The data that this node's memory safely holds; 0 without the memory guard.")
      .AddSample(data_capacity_bytes_);
  out->BeginMetric("tidemark_memory_guard_limits_total",
                   "How often this node's memory guard has set a data limit.")
      .AddSample(memory_guard_limit_count_);
}

}  // namespace tidemark::monitoring
