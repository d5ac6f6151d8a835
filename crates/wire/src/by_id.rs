//! OffsetCommit and OffsetFetch of version 10, which the message crate does not know yet. It knows their answers.
//!
//! Version 9 has a topic's name where version 10 has its id, and is the same otherwise. So a request is read and written
//! as one of version 9 whose names are empty, and the ids are taken out or put in. This file can go when the message
//! crate has these versions.

use crate::messages::RequestKind;
use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, TopicName};
use uuid::Uuid;

use crate::shape::{Malformed, RequestShape};

/// The version of both requests that names topics by id.
const BY_ID: i16 = 10;
const BY_NAME: i16 = 9;

/// An empty name as version 9 writes it.
const NO_NAME: u8 = 1;
const ID_LENGTH: usize = 16;

/// The version in which the message crate reads and writes a request of this one.
pub(crate) fn known_version(api_key: i16, api_version: i16) -> i16 {
    let is_own = matches!(ApiKey::try_from(api_key), Ok(ApiKey::OffsetCommit | ApiKey::OffsetFetch));
    if is_own && api_version == BY_ID { BY_NAME } else { api_version }
}

/// Takes the ids out of a request that was found to be right.
pub(crate) fn take_ids(shape: &RequestShape, body: &[u8]) -> Result<(Bytes, Vec<Uuid>), Malformed> {
    let mut named = BytesMut::with_capacity(body.len());
    let (mut ids, mut done) = (Vec::new(), 0);
    for position in shape.positions(BY_ID, body, "topic_id")? {
        let Some(id) = body.get(position..position + ID_LENGTH).and_then(|id| Uuid::from_slice(id).ok()) else {
            return Err(Malformed::TooShort("topic_id"));
        };
        named.put_slice(&body[done..position]);
        named.put_u8(NO_NAME);
        done = position + ID_LENGTH;
        ids.push(id);
    }
    named.put_slice(&body[done..]);
    Ok((named.freeze(), ids))
}

/// Puts ids into a request of version 9 without names.
pub(crate) fn put_ids(shape: &RequestShape, body: &[u8], ids: &[Uuid]) -> Result<Bytes, Malformed> {
    let mut named_by_id = BytesMut::with_capacity(body.len() + ids.len() * ID_LENGTH);
    let mut done = 0;
    for (position, id) in shape.positions(BY_NAME, body, "name")?.into_iter().zip(ids) {
        named_by_id.put_slice(&body[done..position]);
        named_by_id.put_slice(id.as_bytes());
        done = position + 1;
    }
    named_by_id.put_slice(&body[done..]);
    Ok(named_by_id.freeze())
}

/// The names and ids of the topics of such a request, in the order of the wire.
pub(crate) fn topics(request: &mut RequestKind) -> Vec<(&mut TopicName, &mut Uuid)> {
    match request {
        RequestKind::OffsetCommit(request) => {
            request.topics.iter_mut().map(|topic| (&mut topic.name, &mut topic.topic_id)).collect()
        }
        RequestKind::OffsetFetch(request) => {
            let topics = request.groups.iter_mut().flat_map(|group| group.topics.iter_mut().flatten());
            topics.map(|topic| (&mut topic.name, &mut topic.topic_id)).collect()
        }
        _ => Vec::new(),
    }
}
