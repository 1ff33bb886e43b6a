load("//:tools/moved.bzl", "moved")

moved(tests = {
    "end_of_input_test": "//verification/programs:end_of_input_test",
    "log_test": "//verification/programs:log_test",
    "recording_test": "//verification/programs:recording_test",
    "resources_test": "//verification/programs:resources_test",
    "standard_streams_test": "//verification/programs:standard_streams_test",
    "transcript_page_test": "//verification/programs:transcript_page_test",
    "transcript_recipe_test": "//verification/programs:transcript_recipe_test",
})
