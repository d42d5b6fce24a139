//! Tests for filter parsing and matching.

use super::*;

const FIELDS: Fields<&str> = &[
    ("key", Kind::Text, "key"),
    ("id", Kind::Id, "id"),
    ("left", Kind::Duration, "left"),
    ("collapsed", Kind::Number, "collapsed"),
];

struct Sample;

impl Row<&str> for Sample {
    fn text(&self, field: &str, predicate: &mut dyn FnMut(&str) -> bool) -> bool {
        match field {
            "key" => predicate("User-42"),
            _ => predicate("0192f0c1-1111-7222-8333-4444b0a1b2c3"),
        }
    }

    fn number(&self, field: &str) -> Option<i64> {
        Some(if field == "left" { 9_500 } else { 120 })
    }

    fn has_word(&self, word: &Needle) -> bool {
        word.is_in(b"User-42 mail digest a:b two words")
    }
}

fn accepts(text: &str) -> bool {
    Filter::parse(text, FIELDS).unwrap().accepts(&Sample)
}

fn error(text: &str) -> String {
    let error = Filter::parse(text, FIELDS).unwrap_err();
    assert_eq!(error.code, ApiErrorCode::BadFilter);
    error.message
}

#[test]
fn accepts_only_matching_rows() {
    let accepted = [
        "",
        "  ",
        "user",
        "DIGEST mail",
        "-nothing",
        "key:user-42",
        "key:user-*",
        "key:*42",
        "key:*-4*",
        "key:a,user-42",
        "-key:a",
        "id:b0a1b2c3",
        "id:…a1b2c3",
        "id:0192*",
        "left:<10s",
        "left:>=9s",
        "left:>0.1m",
        "left:<600,000",
        "left:<2 hours mail",
        "left:>9 s 400 ms digest",
        "-left:>10 sec",
        "collapsed:>100",
        "collapsed:120",
        "collapsed:<=5,>100",
        "\"a:b\"",
        "\"two words\"",
        "key:\"user-42\"",
        "-\"x y\"",
        "key:user-42 left:<1m",
        "key:=User-42",
        "id:=0192f0c1-1111-7222-8333-4444b0a1b2c3",
        "key:***",
        "-",
    ];
    for text in accepted {
        assert!(accepts(text), "{text}");
    }
    let rejected = [
        "nothing",
        "user nothing",
        "-user",
        "key:user",
        "key:user-4",
        "key:*-5*",
        "-key:user-*",
        "id:ffffff",
        "left:<9s",
        "left:>9500ms",
        "left:>9500",
        "left:>9s 600ms",
        "left:<1m \"1s\"",
        "collapsed:>120",
        "key:user-42 left:>1m",
        "key:=user-42",
        "key:\"user-*\"",
        "id:=a1b2c3",
    ];
    for text in rejected {
        assert!(!accepts(text), "{text}");
    }
}

#[test]
fn a_term_with_an_unknown_prefix_is_a_search_word() {
    for text in ["a:b", "A:B", "a:", "a:*", "-user:2", "a:b key:user-42"] {
        assert!(accepts(text), "{text}");
    }
    for text in ["user:2", "-a:b", "a:b:c", "https://example.com/a", "kye:user-42"] {
        assert!(!accepts(text), "{text}");
    }
    assert_eq!(literal_values("user:2 key:a:b id:7", FIELDS, None), ["user:2"]);
    assert_eq!(literal_values("user:2 key:a:b id:7", FIELDS, Some("key")), ["a:b"]);
}

#[test]
fn errors_name_the_invalid_term() {
    let table = [
        ("key:", "key: missing value."),
        ("key:a,", "key: missing value."),
        ("key:=", "key: missing value."),
        ("\"open", "Missing closing quote."),
        ("left:<soon", "left: \"soon\" is not a duration. Example: left:<10s, with ms, s, m, h or d."),
        ("collapsed:>many", "collapsed: \"many\" is not a whole number. Example: collapsed:>100"),
        ("data.user.id:42", "data.user.id: to search by payload field, write it as in JSON, for example \"user\": 42."),
    ];
    for (text, message) in table {
        assert_eq!(error(text), message);
    }
}

/// Covers the key terms that `ui/src/lib/route.svelte.ts` generates. Its test uses the same table.
#[test]
fn terms_generated_by_the_ui_match_only_their_key() {
    struct Key(&'static str);
    impl Row<&str> for Key {
        fn text(&self, _: &str, predicate: &mut dyn FnMut(&str) -> bool) -> bool {
            predicate(self.0)
        }
        fn number(&self, _: &str) -> Option<i64> {
            None
        }
        fn has_word(&self, word: &Needle) -> bool {
            word.is_in(self.0.as_bytes())
        }
    }
    let table = [
        ("user-42", "key:user-42"),
        ("{\"user\":42}", r#"key:"{\"user\":42}""#),
        ("say \"hi\"", r#"key:"say \"hi\"""#),
        ("order 5\" pipe", r#"key:"order 5\" pipe""#),
        (r"C:\my files\a.txt", r#"key:"C:\\my files\\a.txt""#),
        (r"C:\a.txt", r"key:C:\a.txt"),
        ("user*", r#"key:"user*""#),
        ("=abc", r#"key:"=abc""#),
        ("a,b", r#"key:"a,b""#),
    ];
    for (index, (key, term)) in table.iter().enumerate() {
        let filter = Filter::parse(term, FIELDS).unwrap();
        for (other, (text, _)) in table.iter().enumerate() {
            assert_eq!(
                filter.accepts(&Key(text)),
                index == other,
                "filter {term} for key {key}, tested against {text}"
            );
        }
    }
    let accepts = |text: &str, key| Filter::parse(text, FIELDS).unwrap().accepts(&Key(key));
    assert!(accepts("key:ABC", "abc") && !accepts("key:=ABC", "abc") && accepts("key:=abc", "abc"));
    assert!(accepts("key:=a*", "a*") && !accepts("key:=a*", "ab"));
    assert!(accepts(r#"key:*"y 5\" p"*"#, "key 5\" pipe") && accepts(r#""C:\my""#, r"C:\my"));
    let exact = Filter::parse("", FIELDS).unwrap().with_exact("key", "pay-aB1");
    assert!(exact.accepts(&Key("pay-aB1")) && !exact.accepts(&Key("pay-Ab1")) && !exact.is_empty());
}

#[test]
fn a_colon_without_a_field_name_is_plain_text() {
    assert!(!accepts("10:30"));
}

#[test]
fn many_wildcards_do_not_cause_exponential_backtracking() {
    let filter = Filter::parse(&format!("key:{}b", "*a".repeat(40)), FIELDS).unwrap();
    let text = "a".repeat(100_000);
    assert!(!matches!(&filter.terms[0].condition, Condition::Text { any, .. } if any[0].matches(&text)));
}

#[test]
fn a_comma_inside_a_number_does_not_start_a_list() {
    for text in
        ["collapsed:<1,000", "collapsed:5,=120", "collapsed:120,5", "left:9,5s", "left:9,500ms", "left:1s,<1m30s"]
    {
        assert!(accepts(text), "{text}");
    }
    for text in ["collapsed:>1,000", "collapsed:>1,120", "collapsed:120,000", "left:>600,000ms"] {
        assert!(!accepts(text), "{text}");
    }
    assert!(error("collapsed:1,120").ends_with("Write 1120 for one number, or 1,=120 for either of two."));
    assert!(error("collapsed:>1.000").contains("not a whole number"));
    assert!(error("left:<1,500s").contains("thousands or decimals"));
}

#[test]
fn decisions_match_their_names_and_aliases() {
    use onceover_engine::model::key::DecisionCode;

    struct Decided(DecisionCode);
    impl Row<()> for Decided {
        fn text(&self, (): (), predicate: &mut dyn FnMut(&str) -> bool) -> bool {
            crate::text::words::decision_names(self.0).any(predicate)
        }

        fn number(&self, (): ()) -> Option<i64> {
            None
        }

        fn has_word(&self, _: &Needle) -> bool {
            false
        }
    }
    const DECISION: Fields<()> = &[("decision", Kind::Text, ())];
    let matches = |text: &str, code| Filter::parse(text, DECISION).unwrap().accepts(&Decided(code));
    for text in ["decision:deduplicated", "decision:returned", "decision:created,deduplicated", "-decision:deferred"] {
        assert!(matches(text, DecisionCode::ExistingKey), "{text}");
    }
    assert!(matches("decision:deferred", DecisionCode::NextHeld) && matches("decision:held", DecisionCode::NextHeld));
    assert!(!matches("-decision:deduplicated,transferred", DecisionCode::ExistingKey));
    assert!(!matches("decision:deduplicated", DecisionCode::Created));
}

#[test]
fn a_misspelled_exclusion_is_refused() {
    assert!(error("-lfet:1s").contains("Did you mean -left:?"));
    assert!(accepts("-\"lfet:1s\" -customer:7") && !accepts("lfet:1s"));
}
