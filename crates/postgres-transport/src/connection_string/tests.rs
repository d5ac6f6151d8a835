use proptest::proptest;

use super::{Target, has_password, parameters::Parameters};

fn targets(text: &str) -> Result<Vec<Target>, String> {
    Target::all(&Parameters::resolve(text, &|_| None)?)
}

#[test]
fn hosts_have_their_own_ports_and_share_the_other_parameters() {
    for (text, expected) in [
        ("postgres://me:secret@a/db", &["a:5432"][..]),
        ("postgres://me:secret@a:1/db?target_session_attrs=read-write", &["a:1"]),
        ("postgresql://me:secret@a:1,b/db?target_session_attrs=primary", &["a:1", "b:5432"]),
        ("postgres://me:secret@a,b:2,c/db?port=7", &["a:7", "b:2", "c:7"]),
        ("postgres://me:secret@[::1]:1,[::2]/db", &["::1:1", "::2:5432"]),
        ("postgres://me@[::1]:1/db\n", &["::1:1"]),
        ("postgres://me:secret@/db?host=a,b&port=1,2", &["a:1", "b:2"]),
        ("postgres://me:secret@x/db?host=%2Frun%2Fa,%2Frun%2Fb", &["/run/a:5432", "/run/b:5432"]),
        ("postgres://me@%2Frun%2Fa:1,b:2/db", &["/run/a:1", "b:2"]),
        ("postgres://me@a/db?connect_timeout=10s&keepalives=true", &["a:5432"]),
        ("user=me dbname=db host=::1,/cloudsql/a:b port=1,", &["::1:1", "/cloudsql/a:b:5432"]),
    ] {
        let targets = targets(text).unwrap();
        assert_eq!(targets.iter().map(Target::to_string).collect::<Vec<_>>(), expected, "{text}");
        assert!(targets.iter().all(|target| target.user == "me" && target.database == "db"), "{text}");
    }
}

#[test]
fn passwords_are_found_in_every_position() {
    for (text, expected) in [
        ("postgres://me:p@s?s:#50%@a/db", Some("p@s?s:#50%")),
        ("postgres://a:1?user=me@x&password=a+b%20=", Some("a+b =")),
        (r"password = 'it\'s \\' host=a", Some(r"it's \")),
        ("postgres://me@a:1/db?sslmode=require", None),
        ("postgres://a:1/db", None),
    ] {
        let target = targets(text).unwrap().remove(0);
        assert_eq!((target.host.as_str(), target.password.as_deref()), ("a", expected), "{text}");
        assert_eq!(has_password(text), expected.is_some(), "{text}");
    }
}

#[test]
fn errors_name_the_cause_and_never_the_password() {
    for (text, reason) in [
        ("", "must start with"),
        ("mysql://me:secret@a/db?x=y", "must start with"),
        ("password=my secret host=a", "single quotes"),
        ("password='secret", "closing quote"),
        ("postgres://me:secret/x@a/db", "%2F"),
        ("postgres://me:secret%00@a/db", "%00"),
        ("postgres://a,b,c/db?port=1,2", "2 ports for 3 hosts"),
        ("postgres://a,b:x/db", "invalid port"),
        ("postgres://a,b/db?target_session_attrs=standby", "needs the primary"),
        ("postgres://a/db?target_session_attrs=read-only", "needs the primary"),
        ("postgres://a/db?sslmod=require", "unknown parameter sslmod;"),
        ("host=a scram_client_key=secret", "use password="),
    ] {
        let error = targets(text).err().expect(text);
        assert!(error.contains(reason) && !error.contains("secret"), "{text}: {error}");
    }
}

proptest! {
    #[test]
    fn any_string_gives_a_target_or_an_error(text in r"(postgres://)?(host|port|require_auth|[]\[=:@/?&,!%'\\ é1]){0,12}") {
        assert!(!targets(&text).is_ok_and(|targets| targets.is_empty()));
    }
}
