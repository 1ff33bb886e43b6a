#include "client_cli/record/number_spellings.h"

#include <array>
#include <cstdio>

#include "common/base/parse_number.h"

namespace tidemark::cli {

using json::Json;

void NumberSpellings::ForEachNumber(const Json& request, Json* body, const char* field,
                                    auto visit) {
  if (request.Find("key") == nullptr || body->Find(field) == nullptr) return;
  const std::string key = request.Find("key")->Canonical();
  const auto descend = [&](const auto& self, Json* value) -> void {
    if (value->is_array()) {
      for (Json& item : value->mutable_items()) self(self, &item);
    } else if (value->is_object()) {
      for (auto& [name, member] : value->mutable_members()) self(self, &member);
    } else if (value->is_number()) {
      const auto amount = ParseNumber<long double>(value->number_text());
      if (amount) visit(value, *amount, by_key_and_amount_[{key, *amount}]);
    }
  };
  for (auto& [name, value] : body->mutable_members()) {
    if (name == field) descend(descend, &value);
  }
}

void NumberSpellings::Add(Json request, Json reply) {
  const auto add_typed = [](const Json* number, long double, Spellings& spellings) {
    spellings.typed.insert(number->number_text());
  };
  const auto add_equal = [](const Json* number, long double, Spellings& spellings) {
    if (!spellings.typed.contains(number->number_text())) spellings.of_node = number->number_text();
  };
  if (reply.Find("type") != nullptr && *reply.Find("type") == Json::String("cas_ok")) {
    ForEachNumber(request, &request, "from", add_equal);
  }
  for (const char* const field : {"value", "from", "to"}) {
    ForEachNumber(request, &request, field, add_typed);
  }
  ForEachNumber(request, &reply, "value",
                [&](Json* number, long double amount, Spellings& spellings) {
                  add_equal(number, amount, spellings);
                  spellings.was_read = true;
                });
}

void NumberSpellings::Respell(Json* request, Json* reply) {
  const auto respell = [](Json* number, long double amount, const Spellings& spellings) {
    if (!spellings.of_node.empty()) {
      *number = Json::NumberText(spellings.of_node);
    } else if (!spellings.was_read && spellings.typed.size() == 1 && !number->AsInt64()) {
      // Only the replay will read it. Most nodes keep the shortest spelling.
      std::array<char, 32> text = {};
      std::snprintf(text.data(), text.size(), "%.15Lg", amount);
      if (ParseNumber<long double>(text.data()) == amount) *number = Json::NumberText(text.data());
    }
  };
  for (const char* const field : {"value", "from", "to"}) {
    ForEachNumber(*request, request, field, respell);
  }
  ForEachNumber(*request, reply, "value", respell);
}

}  // namespace tidemark::cli
