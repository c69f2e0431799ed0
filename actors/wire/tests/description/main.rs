//! Writes `openapi.json` and the reference pages, or fails if they are not up to date.

mod openapi;
mod pages;
mod samples;
mod schemas;
mod signed_form;

use expect_test::expect_file;

#[test]
fn generated_openapi_is_up_to_date() {
    expect_file!["../../openapi.json"].assert_eq(&format!("{:#}\n", openapi::document()));
}

#[test]
fn generated_pages_of_the_api_are_up_to_date() {
    expect_file!["../../../../node/docs/reference/api.md"]
        .assert_eq(&pages::api(&openapi::document()));
    expect_file!["../../../../node/docs/reference/problems.md"].assert_eq(&pages::problems());
}

#[test]
fn generated_samples_of_operations_are_up_to_date() {
    let operations = samples::operations(&openapi::document()["components"]["schemas"]);
    expect_file!["../../operation-samples.json"].assert_eq(&samples::file(&operations));
}
