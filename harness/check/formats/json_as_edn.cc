#include "harness/check/formats/json_as_edn.h"

namespace tidemark::check {
namespace {

using json::Json;

Edn MakeAtom(Edn::Kind kind, std::string text) { return {kind, std::move(text), {}}; }

Edn ConvertValue(const Json& json, size_t line) {
  switch (json.type()) {
    case Json::Type::kNull:
      return {};
    case Json::Type::kBool:
      return MakeAtom(Edn::Kind::kBool, json.Canonical());
    case Json::Type::kNumber:
      return MakeAtom(Edn::Kind::kNumber, json.number_text());
    case Json::Type::kString:
      return MakeAtom(Edn::Kind::kString, json.string_value());
    case Json::Type::kArray: {
      Edn list{Edn::Kind::kList, "", {}};
      for (const Json& item : json.items()) list.items.push_back(JsonToEdn(item, line));
      return list;
    }
    case Json::Type::kObject: {
      Edn map{Edn::Kind::kMap, "", {}};
      for (const auto& [key, value] : json.members()) {
        map.items.push_back(MakeAtom(Edn::Kind::kString, key));
        map.items.push_back(JsonToEdn(value, line));
      }
      return map;
    }
  }
  return {};
}

}  // namespace

Edn JsonToEdn(const Json& json, size_t line) {
  Edn edn = ConvertValue(json, line);
  edn.line = line;
  edn.from_json = true;
  return edn;
}

}  // namespace tidemark::check
