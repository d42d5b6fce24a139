//! The filter language against one row of every kind of field.

use super::*;

const FIELDS: Fields<&str> = &[
    ("key", Kind::Text, "key"),
    ("id", Kind::Id, "id"),
    ("left", Kind::Duration, "left"),
    ("collapsed", Kind::Number, "collapsed"),
];

struct Sample;

impl Row<&str> for Sample {
    fn text(&self, field: &str, is: &mut dyn FnMut(&str) -> bool) -> bool {
        match field {
            "key" => is("User-42"),
            _ => is("0192f0c1-1111-7222-8333-4444b0a1b2c3"),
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
    let failure = Filter::parse(text, FIELDS).unwrap_err();
    assert_eq!(failure.code, ApiErrorCode::BadFilter);
    failure.message
}

#[test]
fn what_passes_and_what_does_not() {
    let passes = [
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
    for text in passes {
        assert!(accepts(text), "{text}");
    }
    let blocks = [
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
        "collapsed:>120",
        "key:user-42 left:>1m",
        "key:=user-42",
        "key:\"user-*\"",
        "id:=a1b2c3",
    ];
    for text in blocks {
        assert!(!accepts(text), "{text}");
    }
}

#[test]
fn mistakes_are_named() {
    let table = [
        (
            "foo:1",
            "Unknown field \"foo\". Available fields: key, id, left, collapsed. To search for text that contains a colon, put it in quotes.",
        ),
        ("key:", "key: missing value."),
        ("key:a,", "key: missing value."),
        ("key:=", "key: missing value."),
        ("\"open", "Missing closing quote."),
        ("left:<10", "left: \"10\" is not a duration. Example: left:<10s, with ms, s, m, h or d."),
        ("collapsed:>many", "collapsed: \"many\" is not a whole number. Example: collapsed:>100"),
        (
            "data.user.id:42",
            "data.user.id: filtering by payload field is not supported. Search for the value as plain text.",
        ),
    ];
    for (text, message) in table {
        assert_eq!(error(text), message);
    }
}

/// The terms that `ui/src/lib/route.svelte.ts` writes for keys; its test has the same table.
#[test]
fn a_key_is_found_by_the_term_that_the_window_writes() {
    struct Key(&'static str);
    impl Row<&str> for Key {
        fn text(&self, _: &str, is: &mut dyn FnMut(&str) -> bool) -> bool {
            is(self.0)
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
    for (at, (key, term)) in table.iter().enumerate() {
        let filter = Filter::parse(term, FIELDS).unwrap();
        for (other, (text, _)) in table.iter().enumerate() {
            assert_eq!(filter.accepts(&Key(text)), at == other, "{term} and {text}, the key {key}");
        }
    }
    let accepts = |text: &str, key| Filter::parse(text, FIELDS).unwrap().accepts(&Key(key));
    assert!(accepts("key:ABC", "abc") && !accepts("key:=ABC", "abc") && accepts("key:=abc", "abc"));
    assert!(accepts("key:=a*", "a*") && !accepts("key:=a*", "ab"));
    assert!(accepts(r#"key:*"y 5\" p"*"#, "key 5\" pipe") && accepts(r#""C:\my""#, r"C:\my"));
    let exactly = Filter::parse("", FIELDS).unwrap().with_exactly("key", "pay-aB1");
    assert!(exactly.accepts(&Key("pay-aB1")) && !exactly.accepts(&Key("pay-Ab1")) && !exactly.is_empty());
}

#[test]
fn a_colon_behind_something_that_is_no_name_is_plain_text() {
    assert!(!accepts("10:30"));
}

#[test]
fn many_stars_end_in_time() {
    let filter = Filter::parse(&format!("key:{}b", "*a".repeat(40)), FIELDS).unwrap();
    let text = "a".repeat(100_000);
    assert!(!matches!(&filter.terms[0].test, Test::Text { any, .. } if any[0].is(&text)));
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
        fn text(&self, (): (), is: &mut dyn FnMut(&str) -> bool) -> bool {
            crate::text::words::decision_is(self.0, is)
        }

        fn number(&self, (): ()) -> Option<i64> {
            None
        }

        fn has_word(&self, _: &Needle) -> bool {
            false
        }
    }
    const DECISION: Fields<()> = &[("decision", Kind::Text, ())];
    let passes = |text: &str, code| Filter::parse(text, DECISION).unwrap().accepts(&Decided(code));
    for text in ["decision:deduplicated", "decision:returned", "decision:created,deduplicated", "-decision:deferred"] {
        assert!(passes(text, DecisionCode::ExistingKey), "{text}");
    }
    assert!(passes("decision:deferred", DecisionCode::NextHeld) && passes("decision:held", DecisionCode::NextHeld));
    assert!(!passes("-decision:deduplicated,transferred", DecisionCode::ExistingKey));
    assert!(!passes("decision:deduplicated", DecisionCode::Created));
}
