"""Compares the clients' history with the final contents of the topics."""

from collections import Counter, defaultdict

from history import INPUT, OUTPUT


def violations(history, stored, copier_offsets):
    """`stored` has the committed records of both topics, and `copier_offsets` the copier's committed offset by partition."""
    inputs, outputs = ([record for record in stored if record.topic == topic] for topic in (INPUT, OUTPUT))
    return [
        *check_acknowledged(history, inputs),
        *check_order(inputs),
        *check_transactions(history, outputs),
        *check_copies(inputs, outputs, copier_offsets),
        *check_consumed(history, stored),
    ]


def check_acknowledged(history, inputs):
    """Every acknowledged record is stored once, at its acknowledged offset if the client reported one."""
    # librdkafka reports no offset for a batch whose response was lost and whose successor was acknowledged.
    stored = {*inputs, *(record._replace(offset=None) for record in inputs)}
    for record in sorted({event.record for event in history.acknowledged} - stored, key=str):
        yield f"lost: {record}"
    for (partition, value), count in Counter((record.partition, record.value) for record in inputs).items():
        if count > 1:
            yield f"duplicated: {value!r} is stored {count} times in partition {partition}"


def check_order(inputs):
    """Offsets are consecutive, and each producer's records are in the order in which it sent them."""
    next_offsets, next_sequences = Counter(), Counter()
    for record in inputs:
        producer, sequence = record.value.split()
        if record.offset != next_offsets[record.partition]:
            yield f"offset gap: before {record}"
        if int(sequence) != next_sequences[record.partition, producer]:
            yield f"out of order: {record}"
        next_offsets[record.partition], next_sequences[record.partition, producer] = record.offset + 1, int(sequence) + 1


def check_transactions(history, outputs):
    """A committed transaction is visible completely, an aborted one not at all, and any other one in either way."""
    visible = Counter(int(record.value.split()[0]) for record in outputs)
    for transaction in history.transactions:
        allowed = {transaction.size} if transaction.committed else {0} if transaction.aborted else {0, transaction.size}
        if visible[transaction.number] not in allowed:
            yield f"not atomic: {visible[transaction.number]} records of {transaction} are visible"


def check_copies(inputs, outputs, copier_offsets):
    """The output is the input, once and in order, and the offsets were committed with it."""
    originals, copies = defaultdict(list), defaultdict(list)
    for record in inputs:
        originals[record.partition].append(record.value)
    for record in outputs:
        copies[record.partition].append(record.value.split(maxsplit=1)[1])
    for partition in sorted({*originals, *copies}):
        copied, committed = len(copies[partition]), copier_offsets.get(partition)
        if copies[partition] != originals[partition]:
            yield f"wrong copy: the {copied} records of partition {partition} differ from its {len(originals[partition])} originals"
        if committed != copied:
            yield f"wrong committed offset: {committed} in partition {partition} after {copied} copies"


def check_consumed(history, stored):
    """The group received every record and no other. It may receive a record again after a rebalance."""
    consumed = {event.record for event in history.consumed}
    for record in sorted(consumed - set(stored)):
        yield f"vanished: {record}"
    for record in sorted(set(stored) - consumed):
        yield f"skipped: {record}"
