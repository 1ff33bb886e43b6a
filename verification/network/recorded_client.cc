#include "verification/network/recorded_client.h"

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

check::Operation OperationOf(uint32_t session, Function function) {
  check::Operation operation;
  operation.session = session;
  operation.function = function;
  operation.invoked = net::Now().us;
  operation.returned = check::kNever;
  return operation;
}

// Returns whether the failure shows something about the state.
bool Observes(client::Failure::Kind kind) {
  return kind == client::Failure::Kind::kNoSuchKey ||
         kind == client::Failure::Kind::kConditionFailed;
}

// Returns whether this failure is allowed while nodes of the cluster fail.
bool IsExpected(client::Failure::Kind kind) {
  return Observes(kind) || kind == client::Failure::Kind::kUnavailable ||
         kind == client::Failure::Kind::kCancelled;
}

void RecordFailure(const client::Failure& failure, check::Operation* operation,
                   Recorder* recorder) {
  operation->outcome = Outcome::kFailed;
  operation->observed = Observes(failure.kind);
  operation->found_nothing =
      operation->function == Function::kCas && failure.kind == client::Failure::Kind::kNoSuchKey;
  if (!IsExpected(failure.kind)) recorder->AddProblem(failure.text);
}

// Returns the value that was read, or null.
client::Json ReadAndRecord(uint32_t number, bool linearizable, const client::Json& key,
                           client::Session* session, Recorder* recorder) {
  check::Operation operation =
      OperationOf(number, linearizable ? Function::kRead : Function::kRywRead);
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
  recorder->Add(operation, key.text(), value);
  return value.empty() ? client::Json() : client::Json::FromText(value);
}

}  // namespace

void Recorder::Add(check::Operation operation, const std::string& key, const std::string& value,
                   const std::string& from) {
  const std::lock_guard lock(mutex_);
  const auto id = [this](const std::string& text) {
    return text.empty() ? check::kMissing : history_.Intern(text);
  };
  operation.key = id(key);
  operation.value = id(value);
  operation.from = id(from);
  history_.Add(operation);
  const bool reads =
      operation.function == Function::kRead || operation.function == Function::kRywRead;
  if (reads || operation.outcome != Outcome::kOk) return;
  ++writes_;
  const Time now = net::Now();
  const Duration pause = last_write_ == Time::Never() ? Duration() : now - last_write_;
  if (pause > longest_pause_) {
    longest_pause_ = pause;
    fault_of_pause_ = fault_;
  }
  last_write_ = now;
  written_.notify_all();
}

void Recorder::SetFault(const std::string& fault) {
  const std::lock_guard lock(mutex_);
  fault_ = fault;
}

void Recorder::AddProblem(const std::string& problem) {
  const std::lock_guard lock(mutex_);
  problems_.push_back(problem);
}

bool Recorder::AwaitWrites(uint64_t writes, Duration timeout) {
  std::unique_lock lock(mutex_);
  const uint64_t enough = writes_ + writes;
  return written_.wait_for(lock, std::chrono::microseconds(timeout.us),
                           [this, enough] { return writes_ >= enough; });
}

const check::History& Recorder::Finish() {
  std::vector<check::Operation>& operations = history_.operations();
  std::stable_sort(operations.begin(), operations.end(),
                   [](const auto& a, const auto& b) { return a.invoked < b.invoked; });
  return history_;
}

RecordedClient::RecordedClient(uint32_t number, client::Session session, Recorder* recorder)
    : number_(number),
      session_(std::move(session)),
      recorder_(recorder),
      random_(number),
      thread_([this] { Run(); }) {}

RecordedClient::~RecordedClient() {
  stop_ = true;
  thread_.join();
}

void RecordedClient::ReadAll(uint32_t number, client::Session session, Recorder* recorder) {
  for (int key = 0; key < kKeys; ++key) {
    ReadAndRecord(number, /*linearizable=*/true, client::Json(key), &session, recorder);
  }
}

void RecordedClient::Run() {
  while (!stop_) {
    const client::Json key(random_.Between(0, kKeys - 1));
    const int64_t draw = random_.Between(1, 10);
    if (draw <= 3) {
      Write(key);
    } else if (draw <= 5) {
      Cas(key);
    } else {
      last_read_ = ReadAndRecord(number_, draw == 6, key, &session_, recorder_);
    }
  }
}

// The checkers need values that nobody else writes.
client::Json RecordedClient::NextValue() {
  return client::Json(int64_t{number_} * 1'000'000'000 + ++last_value_);
}

void RecordedClient::Write(const client::Json& key) {
  const client::Write write{key, NextValue()};
  const check::Operation operation = OperationOf(number_, Function::kWrite);
  RecordWrite(operation, write, session_.Call(write));
}

void RecordedClient::Cas(const client::Json& key) {
  last_read_ = ReadAndRecord(number_, /*linearizable=*/false, key, &session_, recorder_);
  const client::Cas cas{key, last_read_, NextValue()};
  const check::Operation operation = OperationOf(number_, Function::kCas);
  RecordWrite(operation, cas, session_.Call(cas));
}

void RecordedClient::RecordWrite(check::Operation operation, const client::WriteRequest& request,
                                 const client::WriteResult& result) {
  std::visit(Overloaded{[&](const client::WriteOk& ok) {
                          operation.outcome = Outcome::kOk;
                          operation.index = ok.commit_index;
                        },
                        [&](const client::Failure& failure) {
                          RecordFailure(failure, &operation, recorder_);
                        },
                        [&](const client::Unsettled& open) { Settle(open.write, &operation); }},
             result);
  if (operation.outcome != Outcome::kIndeterminate) operation.returned = net::Now().us;
  if (const auto* write = std::get_if<client::Write>(&request)) {
    recorder_->Add(operation, write->key.text(), write->value.text());
  } else {
    const auto& cas = std::get<client::Cas>(request);
    recorder_->Add(operation, cas.key.text(), operation.observed ? "" : cas.to.text(),
                   cas.from.text());
  }
}

void RecordedClient::Settle(const client::WriteId& write, check::Operation* operation) {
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
