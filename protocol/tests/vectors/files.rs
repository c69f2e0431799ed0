//! Later vectors have files of their own, because the clients' tests read all of `vectors.json`.

use crate::Vectors;

impl Vectors {
    pub fn assert_pinned(&self, name: &str) {
        let made = serde_json::to_string_pretty(&self.0).expect("strings encode") + "\n";
        let path = std::env::var("CARGO_MANIFEST_DIR").expect("tests are run by cargo")
            + &format!("/tests/vectors/{name}.json");
        if std::env::var_os("MINIDLT_APPROVE_VECTORS").is_some_and(|value| value == "1") {
            std::fs::write(&path, &made).expect("the vectors can be written");
        }
        assert_eq!(
            made,
            std::fs::read_to_string(path).expect("the vectors can be read"),
            "a format has changed"
        );
    }
}
