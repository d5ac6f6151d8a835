"""Subscriptions by regular expression.

Kafka resolves expressions in the background, so these cases compare converged states and no epoch values.
"""

import itertools

from consumer_group import STATIC_LEAVE, Group, Topics

# Kafka uses RE2/J. Only the error code is compared.
SYNTAX = r"""
    ( ) (a a) a)(b [ ] [a [] []a] [^] [^]a] [a-] [-a] [z-a] [a-b-c] [a-\d] [\d-a] [[a]] [a[b] [a&&b] [a--b] [a~~b] [\b] [\Q]\E]
    * + ? *a a** a*+ a++ a?+ a?? a*? a*?? a+* a|* (*) (|) | () ^* $+ \b+ (?i)*
    { } a{ a{} {1} a{1 a{1, a{,1} a{1,2} a{2,1} a{0} a{01} a{1000} a{1001} a{1,1001} a{1}{2} a{1}* a{1}? a{x} a{-1} (a{30}){30}
    \ \a \e \f \v \h \R \X \K \G \N \cA \y \_ \- \/ \< \> \% \0 \07 \012 \1 \8 \12 \400 (a)\1 \k<n> \ä
    \x4 \x41 \x{41} \x{} \x{110000} \x{D800} \xZZ \u0041 \U00000041 \u{41}
    \A \z \Z \b \B \C \b{start} \Qa \Qa\E \Q\E \Q(\E \E \d\D\s\S\w\W
    \pL \PL \pX \p \p{L} \p{^L} \P{^L} \p{Lu} \p{Greek} \p{greek} \p{Any} \p{Letter} \p{Alpha} \p{IsLatin} \p{sc=Greek} \p{Nope} \p{L
    [[:alpha:]] [[:^alpha:]] [[:word:]] [[:nope:]] [:alpha:] [[:alpha:]
    (?i) (?i)a (?i:a) (?-i)a (?i-s:a) (?imsU)a (?ii)a (?i-i)a (?x)a (?u)a (?R)a (?-)a (?i-)a (?)a (? (?: (?:)
    (?=a) (?!a) (?<=a) (?<!a) (?>a) (?#a) (?|a)
    (?P<n>a) (?<n>a) (?P<1>a) (?P<>a) (?P<a.b>a) (?P<ä>a) (?P<n>a)(?P<n>b) (?P=n) (?'n'a)
""".split() + [" ", "\\ ", "a{1, 2}", "\0", "\n", "\U0001f600"]

NAMES = ["a", "ab", "AB", "a.b", "a-b", "a1", "aaa", "b_2"]
# Each is appended to the common prefix of the topic names.
SUFFIX_PATTERNS = r"""
    a b a. a.b a\.b a.* a.*? .*b a|ab ab|a a+ a{3} a{2,} a{,3} a{1 (a|b)+ a? (?i)ab (?i:a)B (?i)a(?-i)b (?U)a+ (?s).+
    [a-b]+ [^a].* a[.-]b a[]1] a[^]1] a[[b] a[b&&1] a[+--]b [\w]+ \w\W\w a\d a\D a\S \pL+ \p{Lu}+ \PL \p{^Lu}+ a\pN
    [[:upper:]]+ [[:alnum:]]+ a[[:punct:]]b [[:^digit:]]+ \Qa.b\E \x61 \x{61}b \141 a\-b b\_2 \<a a\>
    a$ a\z ^a a\b.* a\B. (?P<name>a)b
""".split()
# PREFIX stands for the common prefix, and TAIL for the prefix without its first character.
WHOLE_PATTERNS = r"^PREFIXa$ \APREFIXa\z (?m)^PREFIXa$ (?i)PREFIXab PREFIX PREFIX\Qa.b PREFIXa| TAILa .TAILa".split()


def regex_group(topics, suffix):
    return Group(topics, suffix, exact_epochs=False)


def subscribe(member, regex, topics=None):
    member.join(None, topics, SubscribedTopicRegex=regex)


def wait_for_topics(group, expected):
    """`expected` maps each member to the topics of which it must own a partition."""

    def is_assigned():
        # Kafka reports a stable group with an outdated target while it resolves a changed expression.
        described = group.describe()["Members"]
        return all(
            set(member.assignment) == set(topics) == set(described[member.id]["TargetAssignment"]) for member, topics in expected.items()
        )

    group.converge(*expected, condition=is_assigned)


def case_consumer_regex_syntax(peer):
    group = regex_group(Topics(peer), "syntax")
    for regex in SYNTAX:
        member = group.member("a")
        body = {"GroupId": group.id, "MemberId": member.id, "RebalanceTimeoutMs": 1000, "TopicPartitions": []}
        code = peer.call("ConsumerGroupHeartbeat", 1, {**body, "SubscribedTopicRegex": regex})["ErrorCode"]
        peer.note(ascii(regex), code)
        if code == 0:
            member.leave(None)


def case_consumer_regex_matches(peer):
    topics = Topics(peer, **dict.fromkeys([*NAMES, "marker"], 1))
    prefix = topics.name("")
    for number, template in enumerate([*(f"PREFIX(?:{pattern})" for pattern in SUFFIX_PATTERNS), *WHOLE_PATTERNS]):
        regex = template.replace("PREFIX", prefix).replace("TAIL", prefix[1:])
        group = regex_group(topics, f"match-{number}")
        member = group.member("a")
        # The marker topic shows that the expression is resolved, even if it matches nothing else.
        subscribe(member, f"{prefix}marker|{regex}")
        group.converge(member, condition=lambda member=member: "marker" in member.assignment)
        peer.note(template, " ".join(member.assignment))
        member.leave(None)


def case_consumer_regex_subscriptions(peer):
    topics = Topics(peer, t1=2, t2=2, u=2)
    both = topics.name("t.")
    group = regex_group(topics, "changes")
    a = group.member("a")
    subscribe(a, both)
    for label, fields, expected in (
        ("regex alone", {}, ["t1", "t2"]),
        ("names added", {"topics": ["t1", "u"]}, ["t1", "t2", "u"]),
        ("regex changed", {"SubscribedTopicRegex": topics.name("t1")}, ["t1", "u"]),
        ("names removed", {"topics": []}, ["t1"]),
        ("regex replaced by names", {"topics": ["u"], "SubscribedTopicRegex": ""}, ["u"]),
        ("names replaced by regex", {"topics": [], "SubscribedTopicRegex": both}, ["t1", "t2"]),
        ("regex removed", {"SubscribedTopicRegex": ""}, []),
    ):
        a.heartbeat(None, **fields)
        wait_for_topics(group, {a: expected})
        group.describe(label)

    group = regex_group(topics, "shared")
    a, b, c = group.member("a", instance="i"), group.member("b"), group.member("c")
    subscribe(a, both)
    wait_for_topics(group, {a: ["t1", "t2"]})
    subscribe(b, both)
    c.join(None, ["u"])
    wait_for_topics(group, {a: ["t1", "t2"], b: ["t1", "t2"], c: ["u"]})
    group.describe("three members")
    a.send("invalid change", ["u"], SubscribedTopicRegex="[")
    group.describe("unchanged")
    a.leave(None, STATIC_LEAVE)
    second = group.member("second", instance="i")
    subscribe(second, both)
    group.note("a static replacement keeps the assignment", [second.assignment, second.epoch == b.epoch])
    second.leave(None)
    group.converge(b, c)
    group.describe("one subscriber left")

    for number, (regex, names) in enumerate(itertools.product(("", topics.name("none")), (None, [], ["u"]))):
        group = regex_group(topics, f"no match {number}")
        a = group.member("a")
        subscribe(a, regex, names)
        group.converge(a)
        group.describe(f"regex {regex.removeprefix(peer.prefix)!r} and names {names}")


def case_consumer_regex_topic_changes(peer):
    """Takes ten seconds on Kafka, which is its minimum time between two resolutions for a group."""
    topics = Topics(peer, t1=2, t2=2, u=1)
    group = regex_group(topics, "changes")
    a, b = group.member("a"), group.member("b")
    subscribe(a, topics.name("t."))
    wait_for_topics(group, {a: ["t1", "t2"]})
    topics.grow("t1", 3)
    group.converge(a, condition=lambda: a.partition_count() == 5)
    group.describe("grown")
    topics.delete("t2")
    wait_for_topics(group, {a: ["t1"]})
    group.describe("deleted")
    topics.create("t3", 2)
    subscribe(b, topics.name("(t3|u)"))
    wait_for_topics(group, {a: ["t1", "t3"], b: ["t3", "u"]})
    group.describe("created, and a second regex")
