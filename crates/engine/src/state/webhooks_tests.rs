//! Tests which addresses webhooks may call, how webhooks are listed, and what survives a restart.

use super::*;
use crate::api::command::{Command, NewWebhook, WebhookCommand};
use crate::api::effects::{Effects, Output};
use crate::api::reply::{Reply, WebhookReply};
use crate::model::ids::{ConnId, Origin};
use crate::model::webhook::{AddressClass, Secret, WEBHOOKS_MAX};
use crate::state::{Engine, EngineConfig};
use crate::testing::snapshot;
use crate::time::Timestamp;

const NOW: Timestamp = Timestamp(1_000_000);
const FROM: Origin = Origin::Client { conn: ConnId(1), request: 1 };

fn engine(strict: bool) -> Engine {
    Engine::new(EngineConfig { strict_webhooks: strict, ..EngineConfig::default() }, 1)
}

fn execute(engine: &mut Engine, request: WebhookCommand) -> Result<Reply, String> {
    let mut effects = Effects::default();
    engine.handle(NOW, FROM, Command::Webhook(request), &mut effects);
    engine.check(NOW);
    match effects.outputs.remove(0) {
        Output::Reply { reply: Reply::Rejected(reason), .. } => Err(reason.to_string()),
        Output::Reply { reply, .. } => Ok(reply),
        other => panic!("{other:?}"),
    }
}

fn new(address_class: AddressClass) -> NewWebhook {
    let events = vec![WebhookEvent::Completed, WebhookEvent::Failed];
    NewWebhook {
        url: "http://h/".into(),
        address_class,
        events,
        queue: Some("q".into()),
        secret: Some(Secret("s".into())),
    }
}

fn add(engine: &mut Engine) -> Webhook {
    match execute(engine, WebhookCommand::Add(new(AddressClass::Public))) {
        Ok(Reply::Webhook(WebhookReply::Added(webhook))) => *webhook,
        other => panic!("{other:?}"),
    }
}

fn list(engine: &mut Engine) -> Vec<Webhook> {
    match execute(engine, WebhookCommand::List) {
        Ok(Reply::Webhook(WebhookReply::List(list))) => list,
        other => panic!("{other:?}"),
    }
}

#[test]
fn allowed_address_classes() {
    let table = [
        (AddressClass::Public, true, true),
        (AddressClass::Localhost, true, false),
        (AddressClass::Loopback, true, false),
        (AddressClass::Private, true, false),
        (AddressClass::UniqueLocal, true, false),
        (AddressClass::LinkLocal, false, false),
        (AddressClass::Unspecified, false, false),
        (AddressClass::Metadata, false, false),
    ];
    for (reach, by_default, strictly) in table {
        for (strict, allowed) in [(false, by_default), (true, strictly)] {
            let response = execute(&mut engine(strict), WebhookCommand::Add(new(reach)));
            let rejected = format!("Webhook URL cannot point to {reach}");
            assert_eq!(response.err(), (!allowed).then_some(rejected), "strict: {strict}");
        }
    }
}

#[test]
fn event_and_queue_subscriptions() {
    let mut engine = engine(false);
    let webhook = add(&mut engine);
    assert!(webhook.subscribes_to("q", WebhookEvent::Failed));
    assert!(!webhook.subscribes_to("q", WebhookEvent::Pushed), "not this event");
    assert!(!webhook.subscribes_to("r", WebhookEvent::Failed), "not this queue");
    execute(&mut engine, WebhookCommand::SetEnabled { id: webhook.id, enabled: false }).unwrap();
    assert!(!list(&mut engine)[0].subscribes_to("q", WebhookEvent::Failed), "not while it is off");
}

#[test]
fn calls_are_counted_and_a_restart_keeps_everything() {
    let mut engine = engine(false);
    let (first, second) = (add(&mut engine), add(&mut engine));
    let called = |id: &Arc<str>, failures| WebhookCommand::RecordCalls {
        id: id.clone(),
        event: None,
        successes: 2,
        failures,
        error: None,
    };
    execute(&mut engine, called(&first.id, 1)).unwrap();
    execute(&mut engine, called(&"gone".into(), 1)).unwrap();
    execute(&mut engine, WebhookCommand::SetEnabled { id: second.id.clone(), enabled: false }).unwrap();
    let before = list(&mut engine);
    assert_eq!((before[0].successes, before[0].failures, before[0].last_triggered), (2, 1, Some(NOW)));
    assert_eq!((&before[0].id, &before[1].id), (&first.id, &second.id));
    let rows = snapshot(&engine);
    let mut engine = Engine::restore(EngineConfig::default(), 2, rows, NOW, &mut Effects::default()).unwrap();
    assert_eq!(list(&mut engine), before);
}

#[test]
fn removed_webhooks_are_not_found_and_the_count_is_limited() {
    let mut engine = engine(false);
    let webhook = add(&mut engine);
    assert!(execute(&mut engine, WebhookCommand::Remove { id: webhook.id.clone() }).is_ok());
    let gone = [
        WebhookCommand::Remove { id: webhook.id.clone() },
        WebhookCommand::SetEnabled { id: webhook.id, enabled: true },
    ];
    for request in gone {
        assert_eq!(execute(&mut engine, request).err().as_deref(), Some("Webhook not found"));
    }
    (0..WEBHOOKS_MAX).for_each(|_| drop(add(&mut engine)));
    let one_more = execute(&mut engine, WebhookCommand::Add(new(AddressClass::Public)));
    assert_eq!(one_more.err().as_deref(), Some("Too many webhooks (max 100)"));
}

#[test]
fn a_secret_is_never_printed() {
    let secret = Secret("hidden in plain sight".into());
    assert_eq!(format!("{secret:?}"), "Secret");
}
