// The visitor (common/base/described.h) that writes the JSON of requests and replies. Its readers
// are in request_codec.cc and reply_reader.cc: a node refuses what is wrong in a request, and a
// client takes what it understands of a reply.
#ifndef TIDEMARK_PROTOCOL_CLIENT_JSON_H_
#define TIDEMARK_PROTOCOL_CLIENT_JSON_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/json/fields.h"
#include "common/json/object_writer.h"
#include "protocol/command.h"
#include "protocol/session_codec.h"
#include "protocol/txn_codec.h"

namespace tidemark::protocol {

class ClientJsonWriter : public json::JsonFieldWriter {
 public:
  static constexpr bool kOfClients = true;

  explicit ClientJsonWriter(json::ObjectWriter* object, bool stock = false)
      : json::JsonFieldWriter(object), stock_(stock) {}

  // Whether only the fields that Maelstrom's own schemas allow may be written.
  bool stock() const { return stock_; }

  void Signed(std::string_view name, int64_t number, int64_t /*low*/, int64_t /*high*/) {
    object()->Integer(name, number);
  }
  // Returns whether the field is null and not `known`. Otherwise the caller describes it.
  bool Null(std::string_view name, bool known) {
    if (!known) object()->StringOrNull(name, "");
    return !known;
  }
  // Returns whether the field is the string `word`, as it is to be if `chosen`. Otherwise the
  // caller describes it.
  bool Word(std::string_view name, std::string_view word, bool chosen) {
    if (chosen) object()->CaseLabel(name, word);
    return chosen;
  }
  // A case of an enumeration, which `spell` gives a word. The values after the last one have none.
  template <typename Enum>
  void EnumName(std::string_view name, Enum value, std::string_view (*spell)(Enum)) {
    object()->CaseLabel(name, spell(value));
  }
  template <typename Part>
  void Object(std::string_view name, const Part& part) {
    object()->Open(name);
    Describe(*this, part);
    object()->Close();
  }
  // From 1 to `high` keys or values.
  void Values(std::string_view name, const std::vector<std::string>& values, size_t /*high*/) {
    std::string* const out = object()->Begin(name);
    std::string_view separator = "[";
    for (const std::string& value : values) {
      out->append(std::exchange(separator, ", "));
      out->append(value);
    }
    out->push_back(']');
  }
  // A session token, or `{}`.
  void Token(std::string_view name, const std::optional<Session>& token) {
    AppendClientSession(token, object()->Begin(name));
  }
  template <typename Part>
  void List(std::string_view name, const std::vector<Part>& parts, size_t /*low*/,
            size_t /*high*/) {
    Rows(name, parts);
  }
  template <typename Part>
  void Rows(std::string_view name, const std::vector<Part>& parts) {
    RowsBy<ClientJsonWriter>(name, parts);
  }
  void Rows(std::string_view name, const std::vector<TxnOp>& ops) {
    AppendTxnOps(ops, object()->Begin(name));
  }

 protected:
  template <typename Writer, typename Part>
  void RowsBy(std::string_view name, const std::vector<Part>& parts) {
    std::string* const out = object()->Begin(name);
    std::string_view separator = "[";
    for (const Part& part : parts) {
      out->append(std::exchange(separator, ", "));
      json::ObjectWriter row(out);
      Writer fields(&row);
      Describe(fields, part);
      row.Close();
    }
    out->append(parts.empty() ? "[]" : "]");
  }

 private:
  bool stock_;
};

// Writes keys and values as they are stored, because inserting spaces would be most of a reply's
// cost. It is for HTTP and the feed. Other replies on the line protocol promise these spaces.
class VerbatimJsonWriter : public ClientJsonWriter {
 public:
  using ClientJsonWriter::ClientJsonWriter;

  void Value(std::string_view name, std::string_view canonical) {
    object()->Verbatim(name, canonical);
  }
  template <typename Part>
  void List(std::string_view name, const std::vector<Part>& parts, size_t /*low*/,
            size_t /*high*/) {
    RowsBy<VerbatimJsonWriter>(name, parts);
  }
  using ClientJsonWriter::Rows;
  void Rows(std::string_view name, const std::vector<TxnOp>& ops) {
    AppendVerbatimTxnOps(ops, object()->Begin(name));
  }
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_CLIENT_JSON_H_
