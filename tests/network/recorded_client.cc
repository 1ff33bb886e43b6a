#include "tests/network/recorded_client.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "common/base/overloaded.h"
#include "common/net/clock.h"

namespace tidemark::network {
namespace {

using check::Function;
using check::Outcome;

check::Operation BeginOperation(uint32_t session, Function function) {
  check::Operation operation;
  operation.session = session;
  operation.function = function;
  operation.invoked = net::Now().us;
  operation.returned = check::kNever;
  return operation;
}

// Returns whether the failure shows something about the state.
bool RevealsState(client::Failure::Kind kind) {
  return kind == client::Failure::Kind::kNoSuchKey ||
         kind == client::Failure::Kind::kConditionFailed;
}

// Returns whether this failure is allowed while nodes of the cluster fail.
bool IsExpected(client::Failure::Kind kind) {
  return RevealsState(kind) || kind == client::Failure::Kind::kUnavailable ||
         kind == client::Failure::Kind::kCancelled;
}

void RecordFailure(const client::Failure& failure, check::Operation* operation,
                   HistoryRecorder* recorder) {
  operation->outcome = Outcome::kFailed;
  operation->observed = RevealsState(failure.kind);
  operation->found_nothing =
      operation->function == Function::kCas && failure.kind == client::Failure::Kind::kNoSuchKey;
  if (!IsExpected(failure.kind)) recorder->AddProblem(failure.text);
}

// Returns the value that was read, or null.
client::Json ReadAndRecord(uint32_t session_number, bool linearizable, const client::Json& key,
                           client::Session* session, HistoryRecorder* recorder) {
  check::Operation operation =
      BeginOperation(session_number, linearizable ? Function::kRead : Function::kRywRead);
  const client::ReadResult result =
      linearizable ? session->Call(client::Read{key}) : session->Call(client::RywRead{key});
  operation.returned = net::Now().us;
  std::string value;
  std::visit(Overloaded{[&](const client::ReadOk& ok) {
                          operation.outcome = Outcome::kOk;
                          if (ok.value) value = ok.value->text();
                        },
                        [&](const client::Failure& failure) {
                          RecordFailure(failure, &operation, recorder);
                        }},
             result);
  recorder->AddOperation(operation, key.text(), value);
  return value.empty() ? client::Json() : client::Json::FromText(value);
}

}  // namespace

void HistoryRecorder::AddOperation(check::Operation operation, const std::string& key,
                                   const std::string& value, const std::string& from) {
  const std::lock_guard lock(mutex_);
  const auto intern = [this](const std::string& text) {
    return text.empty() ? check::kMissing : history_.Intern(text);
  };
  operation.key = intern(key);
  operation.value = intern(value);
  operation.from = intern(from);
  history_.Add(operation);
  const bool is_read =
      operation.function == Function::kRead || operation.function == Function::kRywRead;
  if (is_read || operation.outcome != Outcome::kOk) return;
  ++acked_writes_;
  const Time now = net::Now();
  const Duration pause = last_write_at_ == Time::Never() ? Duration() : now - last_write_at_;
  if (pause > longest_pause_) {
    longest_pause_ = pause;
    fault_at_longest_pause_ = current_fault_;
  }
  last_write_at_ = now;
  write_acked_.notify_all();
}

void HistoryRecorder::SetFault(const std::string& fault) {
  const std::lock_guard lock(mutex_);
  current_fault_ = fault;
}

void HistoryRecorder::AddProblem(const std::string& problem) {
  const std::lock_guard lock(mutex_);
  problems_.push_back(problem);
}

bool HistoryRecorder::AwaitWrites(uint64_t write_count, Duration timeout) {
  std::unique_lock lock(mutex_);
  const uint64_t target_count = acked_writes_ + write_count;
  return write_acked_.wait_for(lock, std::chrono::microseconds(timeout.us),
                               [this, target_count] { return acked_writes_ >= target_count; });
}

const check::History& HistoryRecorder::Finish() {
  std::vector<check::Operation>& operations = history_.operations();
  std::ranges::stable_sort(operations,
                           [](const auto& a, const auto& b) { return a.invoked < b.invoked; });
  return history_;
}

RecordedClient::RecordedClient(uint32_t number, client::Session session, HistoryRecorder* recorder)
    : session_number_(number),
      session_(std::move(session)),
      recorder_(recorder),
      random_(number),
      thread_([this] { Run(); }) {}

RecordedClient::~RecordedClient() {
  should_stop_ = true;
  thread_.join();
}

void RecordedClient::ReadAll(uint32_t number, client::Session session, HistoryRecorder* recorder) {
  for (int key = 0; key < kKeyCount; ++key) {
    ReadAndRecord(number, /*linearizable=*/true, client::Json(key), &session, recorder);
  }
}

void RecordedClient::Run() {
  while (!should_stop_) {
    const client::Json key(random_.Between(0, kKeyCount - 1));
    const int64_t draw = random_.Between(1, 10);
    if (draw <= 3) {
      Write(key);
    } else if (draw <= 5) {
      Cas(key);
    } else {
      last_read_value_ = ReadAndRecord(session_number_, draw == 6, key, &session_, recorder_);
    }
  }
}

// The checkers need values that nobody else writes.
client::Json RecordedClient::NextValue() {
  return client::Json(int64_t{session_number_} * 1'000'000'000 + ++last_value_);
}

void RecordedClient::Write(const client::Json& key) {
  const client::Write write{key, NextValue()};
  const check::Operation operation = BeginOperation(session_number_, Function::kWrite);
  RecordWrite(operation, write, session_.Call(write));
}

void RecordedClient::Cas(const client::Json& key) {
  last_read_value_ =
      ReadAndRecord(session_number_, /*linearizable=*/false, key, &session_, recorder_);
  const client::Cas cas{key, last_read_value_, NextValue()};
  const check::Operation operation = BeginOperation(session_number_, Function::kCas);
  RecordWrite(operation, cas, session_.Call(cas));
}

void RecordedClient::RecordWrite(check::Operation operation, const client::WriteRequest& request,
                                 const client::WriteResult& result) {
  std::visit(
      Overloaded{
          [&](const client::WriteOk& ok) {
            operation.outcome = Outcome::kOk;
            operation.index = ok.commit_index;
          },
          [&](const client::Failure& failure) { RecordFailure(failure, &operation, recorder_); },
          [&](const client::Unsettled& unsettled) { ResolveByFate(unsettled.write, &operation); }},
      result);
  if (operation.outcome != Outcome::kIndeterminate) operation.returned = net::Now().us;
  if (const auto* write = std::get_if<client::Write>(&request)) {
    recorder_->AddOperation(operation, write->key.text(), write->value.text());
  } else {
    const auto& cas = std::get<client::Cas>(request);
    recorder_->AddOperation(operation, cas.key.text(), operation.observed ? "" : cas.to.text(),
                            cas.from.text());
  }
}

void RecordedClient::ResolveByFate(const client::WriteId& write, check::Operation* operation) {
  const client::FateResult result = session_.Call(client::Fate{write});
  const auto* fate = std::get_if<client::FateOk>(&result);
  if (fate == nullptr) return;
  switch (fate->outcome) {
    case client::FateOk::Outcome::kCommitted:
      operation->outcome = Outcome::kOk;
      operation->index = fate->commit_index;
      return;
    case client::FateOk::Outcome::kRefused:
    case client::FateOk::Outcome::kCancelled:
      operation->outcome = Outcome::kFailed;
      return;
    case client::FateOk::Outcome::kUnknown:
      return;
  }
}

}  // namespace tidemark::network
