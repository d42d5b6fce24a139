//! Addresses as users type and paste them.

use super::*;

/// Checks the displayed address and the password, and that a saved connection reopens the same way.
fn check(text: &str, displayed: &str, password: Option<&str>) {
    let url = ServerUrl::parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
    assert_eq!((url.to_string().as_str(), url.password.as_deref()), (displayed, password), "{text}");
    assert_eq!(ServerUrl::parse(displayed), Ok(ServerUrl { password: None, sentinel_password: None, ..url }), "{text}");
}

#[test]
fn pasted_text_keeps_tls() {
    for text in [
        "rediss://ada:s3cret@db:6380",
        "\u{feff} REDISS://ada:s3cret@db:6380/\r\n",
        "valkeys://ada:s3cret@db:6380",
        "REDIS_URL=rediss://ada:s3cret@db:6380",
        "# production\nREDIS_URL = rediss://ada:s3cret@db:6380 # primary",
        "$ export REDIS_URL='rediss://ada:s3cret@db:6380';",
        "$env:REDIS_URL = \"rediss://ada:s3cret@db:6380\"",
        "  - \"REDIS_URL=rediss://ada:s3cret@db:6380\"",
        "  url: “rediss://ada:s3cret@db:6380” # primary",
        "- name: REDIS_URL\n  value: 'rediss://ada:s3cret@db:6380'",
        "\"redisUrl\": \"rediss://ada:s3cret@db:6380\",",
        "redis-cli -u rediss://ada:s3cret@db:6380",
        "redis-cli --tls -u redis://ada:s3cret@db:6380",
        "/usr/bin/valkey-cli -u 'redis://ada:s3cret@db:6380' \\\n --tls",
        "redis-cli -h db -p 6380 --user ada -a s3cret --tls",
        "redis://ada:s3cret@db:6380?ssl=true",
        "ada:s3cret@db:6380?family=0&TLS=1",
        "redis://db:6380?username=ada&password=s3cret&tls",
        "rediss://ada:s3cret@db:6380?ssl=false&ssl_cert_reqs=none",
        "db:6380,user=ada,password=s3cret,ssl=True,abortConnect=False",
    ] {
        check(text, "rediss://ada@db:6380", Some("s3cret"));
    }
}

#[test]
fn passwords_may_contain_special_characters() {
    for password in ["ab/cd+ef=", "12#34", "12?a=b", "p@ss", "p@s/s", "a:b", "two words", "50%", "it's\""] {
        check(&format!("REDIS_URL=rediss://ada:{password}@db/2"), "rediss://ada@db/2", Some(password));
    }
    check("redis://a%40b:p%40ss@db", "redis://a%40b@db", Some("p@ss"));
    check("redis://db:6379?password=p@ss", "redis://db:6379", Some("p@ss"));
    check("db:6380,ssl=True,password=p@ss=", "rediss://db:6380", Some("p@ss="));
    check("redis-cli -u redis://s3cret@db", "redis://db", Some("s3cret"));
    check("Bunqueue://s3/cr+et=@db", "bunqueue://db", Some("s3/cr+et="));
    check("redis+unix:///run/redis.sock?db=2&user=ada&pass=pw", "unix://ada@/run/redis.sock?db=2", Some("pw"));
}

#[test]
fn short_forms_and_options_select_the_server() {
    for (text, displayed) in [
        ("6380", "localhost:6380"),
        ("redis:6379", "redis:6379"),
        ("REDIS_HOST=db", "db"),
        ("redis://[::1]:7000?db=5", "redis://[::1]:7000/5"),
        ("redis://db/1?db=5#shop", "redis://db/1#shop"),
        ("redis://db?tls=true#shop", "rediss://db#shop"),
        ("redis://db?ssl=false&maxRetriesPerRequest=3", "redis://db"),
    ] {
        check(text, displayed, None);
    }
    let link = ServerUrl::parse("window at HTTPS://ada:pw@db:6790/?a=b#token=s3cret").expect("a valid link");
    assert_eq!((link.to_string().as_str(), link.has_secret()), ("https://db:6790/", true));
}

#[test]
fn tls_options_turn_tls_on_and_stay_in_the_displayed_address() {
    let displayed = "rediss://db:6380/2?cacert=/a%20b/c%2B%2B.pem&cert=c.pem&key=k.pem&sni=shop&insecure=true";
    for text in [
        "redis://:pw@db:6380/2?insecure&sni=shop&key=k.pem&cert=c.pem&cacert=/a%20b/c++.pem",
        "redis-cli -h db -p 6380 -n 2 -a pw --tls --cacert '/a b/c++.pem' --cert c.pem --key k.pem --sni shop --insecure",
    ] {
        check(text, displayed, Some("pw"));
    }
    check("bunqueue://pw@db?cacert=ca.pem", "bunqueues://db?cacert=ca.pem", Some("pw"));
    let link = ServerUrl::parse("https://db/?a=b&sni=shop#token=pw").expect("a valid link");
    assert_eq!(link.to_string(), "https://db/?sni=shop");
}

#[test]
fn sentinel_options_are_displayed_without_the_password() {
    let options = "sentinelUsername=ada&nat=10.0.0.1:6379=[::1]:7001";
    check(&format!("redis://db/3?sentinelPassword=pw&{options}#shop"), &format!("redis://db/3?{options}#shop"), None);
    assert!(ServerUrl::parse("redis://db?sentinelPassword=pw").is_ok_and(|url| url.has_secret()));
}

#[test]
fn text_that_is_not_understood_is_rejected() {
    use AddressError::*;
    for (text, error) in [
        ("", Empty),
        (" \n", Empty),
        (":", Empty),
        ("redis://app:x?y&db=0@db:6379/4", Credentials),
        ("redis://app:12?db=0@db:6379/4", Credentials),
        ("redis+tls://:pw@db", Scheme),
        ("onceovers://pw@db", Scheme),
        ("connect to rediss://:pw@db", Scheme),
        ("rediss:/ada:pw@db", Scheme),
        ("rediss//ada:pw@db", Scheme),
        ("REDIS_URL=rediss@db", Scheme),
        ("postgres://ada:pw@db/shop", Postgres),
        ("DATABASE_URL='postgresql+asyncpg://ada:pw@db:5432/shop?sslmode=require'", Postgres),
        ("jdbc:postgresql://db/shop", Postgres),
        ("redis://rediss://:pw@db", ExtraText),
        ("redis://:pw@db --tls", ExtraText),
        ("redis://db:6379 --tls -a p@ss", ExtraText),
        ("REDIS_URL=redis://:pw@db\nREDIS_TLS=true", ExtraText),
        ("REDIS_PASSWORD=p@ss", OtherSetting),
        ("password: p@ss", OtherSetting),
        ("redis://:pw@a:26379,b:26379", SeveralHosts),
        ("redis+sentinel://:pw@a:26379/shop", SentinelScheme),
        ("redis://:pw@${REDIS_HOST}:6379", Variable),
        ("$REDIS_URL", Variable),
        ("\"redis://:pw@db", Quote),
        ("redis://:pw@db:6379'", Quote),
        ("redis://::1:6379", Ipv6),
        ("redis://db?nat=10.0.0.1:6379", Nat),
        ("rediss://db?cacert=", EmptyTlsOption),
        ("rediss://db?cacert=ca.pem?password=pw", UnknownOption),
        ("rediss://db?username=ada;password=pw", UnknownOption),
        ("REDIS_URL=", Host),
        ("redis://ada:pw", Port),
        ("redis://db/x", Database),
        ("redis://:pw@db#shop?tls=true", Master),
        ("redis://:pw@db?a=b@c", Credentials),
        ("redis://:pw@db?ssl_cert_reqs=required", UnknownOption),
        ("redis://:pw@db?enableTLS=true", UnknownOption),
        ("redis://:pw@db?tls=maybe", UnknownOption),
        ("redis://:pw@db?family=0?tls=true", UnknownOption),
        ("redis-cli -u redis://:pw@db -tls", CliArgument),
        ("unix:///run/redis.sock?cacert=ca.pem", TlsUnsupported),
        ("redis-cli --insecure -s /run/redis.sock", TlsUnsupported),
        ("http://db/?cacert=ca.pem#token=pw", PlainLink),
        ("https://db/#token=pw?cacert=ca.pem", LinkOption),
        ("http://db/?ssl=true#token=pw", PlainLink),
        ("http://db/#token=pw,cert=ab", PlainLink),
    ] {
        assert_eq!(ServerUrl::parse(text), Err(error), "{text}");
    }
}
