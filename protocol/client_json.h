// The visitor (common/base/described.h) that writes the JSON of requests and replies. The matching
// readers are in request_codec.cc (strict, for nodes) and reply_reader.cc (lenient, for clients).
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
  static constexpr bool kIsClientJson = true;

  explicit ClientJsonWriter(json::ObjectWriter* object, bool maelstrom_fields_only = false)
      : json::JsonFieldWriter(object), maelstrom_fields_only_(maelstrom_fields_only) {}

  // Whether only the fields that Maelstrom's own schemas allow may be written.
  bool maelstrom_fields_only() const { return maelstrom_fields_only_; }

  void Signed(std::string_view name, int64_t number, int64_t /*low*/, int64_t /*high*/) {
    object()->Integer(name, number);
  }
  // If `is_known` is false, writes null and returns true. Otherwise the caller must write the
  // field.
  bool Null(std::string_view name, bool is_known) {
    if (!is_known) object()->StringOrNull(name, "");
    return !is_known;
  }
  // If `is_chosen`, writes the string `word` and returns true. Otherwise the caller must write the
  // field.
  bool Word(std::string_view name, std::string_view word, bool is_chosen) {
    if (is_chosen) object()->CaseLabel(name, word);
    return is_chosen;
  }
  // Writes an enum as the name that `name_of` returns. `name_of` returns "" for values past the
  // last enumerator.
  template <typename Enum>
  void EnumName(std::string_view name, Enum value, std::string_view (*name_of)(Enum)) {
    object()->CaseLabel(name, name_of(value));
  }
  template <typename Part>
  void Object(std::string_view name, const Part& part) {
    object()->Open(name);
    Describe(*this, part);
    object()->Close();
  }
  // Writes a JSON array of keys or values, which must have from 1 to `high` elements.
  void Values(std::string_view name, const std::vector<std::string>& values, size_t /*high*/) {
    std::string* const out = object()->Begin(name);
    std::string_view separator = "[";
    for (const std::string& value : values) {
      out->append(std::exchange(separator, ", "));
      out->append(value);
    }
    out->push_back(']');
  }
  // Writes a session token, or `{}` for nullopt.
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
    WriteRowsWith<ClientJsonWriter>(name, parts);
  }
  void Rows(std::string_view name, const std::vector<TxnOp>& ops) {
    AppendTxnOps(ops, object()->Begin(name));
  }

 protected:
  template <typename Writer, typename Part>
  void WriteRowsWith(std::string_view name, const std::vector<Part>& parts) {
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
  bool maelstrom_fields_only_;
};

// A JSON writer that copies keys and values as they are stored, because inserting spaces after ':'
// and ',' would be most of a reply's cost. Used for HTTP and for the data sent to read replicas.
// All other replies on the native TCP protocol must have the spaces.
class VerbatimJsonWriter : public ClientJsonWriter {
 public:
  using ClientJsonWriter::ClientJsonWriter;

  void Value(std::string_view name, std::string_view canonical) {
    object()->Verbatim(name, canonical);
  }
  template <typename Part>
  void List(std::string_view name, const std::vector<Part>& parts, size_t /*low*/,
            size_t /*high*/) {
    WriteRowsWith<VerbatimJsonWriter>(name, parts);
  }
  using ClientJsonWriter::Rows;
  void Rows(std::string_view name, const std::vector<TxnOp>& ops) {
    AppendVerbatimTxnOps(ops, object()->Begin(name));
  }
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_CLIENT_JSON_H_
