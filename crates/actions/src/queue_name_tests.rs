//! Suggestions for misspelled queue names.

use super::*;

fn queues(prefix: Option<&str>, names: &[&str]) -> Vec<QueueName> {
    names.iter().map(|name| QueueName { prefix: prefix.map(str::to_owned), name: (*name).to_owned() }).collect()
}

#[test]
fn misspelled_names_get_the_closest_queues() {
    let known = queues(None, &["borders", "mail", "orders", "tenant-1"]);
    assert_eq!(suggestion("order", &known).as_deref(), Some("Did you mean `orders` or `borders`?"));
    for typed in ["mial", "Mail", "mails", " mail"] {
        assert_eq!(suggestion(typed, &known).as_deref(), Some("Did you mean `mail`?"), "{typed}");
    }
    for typed in ["orders", "missing", "tenant-2", ""] {
        assert_eq!(suggestion(typed, &known), None, "{typed}");
    }
}

#[test]
fn suggestions_include_the_prefix() {
    let known = queues(Some("shop"), &["orders"]);
    for typed in ["ordres", "bull:orders", "shop:order"] {
        assert_eq!(suggestion(typed, &known).as_deref(), Some("Did you mean `shop:orders`?"), "{typed}");
    }
}
