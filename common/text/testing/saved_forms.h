// Writes a sample text as editors and shells save it.
#ifndef TIDEMARK_COMMON_TEXT_TESTING_SAVED_FORMS_H_
#define TIDEMARK_COMMON_TEXT_TESTING_SAVED_FORMS_H_

#include <string>
#include <string_view>
#include <vector>

namespace tidemark {

struct SavedForm {
  std::string name;
  std::string bytes;
};

// Returns the forms that must give the same result as `clean`, whose lines end in LF. Those with
// "empty lines" in their name have other line numbers.
std::vector<SavedForm> EquivalentSavedForms(std::string_view clean);

// Returns the forms that must be refused. The message has to contain the first six characters of
// the name: "UTF-16" or "UTF-32".
std::vector<SavedForm> WideEncodedForms(std::string_view clean);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_TESTING_SAVED_FORMS_H_
