//! Writes the well-known types in their special forms.

use super::{Decoder, Fields, bits, bytes, text};
use crate::{
    protobuf::{
        types::Message,
        well_known::{self, BYTES_KEY, TYPE_KEY, WellKnown},
    },
    transcode::Result,
};

impl Decoder<'_> {
    /// Returns `false`, having written nothing, if the special form cannot express the value.
    pub(super) fn special(
        &mut self,
        kind: WellKnown<'_>,
        message: &Message,
        fields: &Fields<'_>,
        depth: usize,
    ) -> Result<bool> {
        match kind {
            WellKnown::Wrapper(field) => self.field(field, fields.all(field.number), depth)?,
            WellKnown::Value => match message.fields.iter().find(|field| fields.last(field.number).is_some()) {
                Some(field) => self.field(field, fields.all(field.number), depth)?,
                None => self.out.raw("null")?,
            },
            WellKnown::Time(time) => {
                let (seconds, nanos) = (bits(fields.last(1)).cast_signed(), bits(fields.last(2)) as i32);
                let Some(text) = time.format(seconds, nanos) else { return Ok(false) };
                self.out.scalar(text)?;
            }
            WellKnown::FieldMask(field) => {
                let paths =
                    fields.all(field.number).iter().map(|&path| well_known::format_path(text(Some(path)).ok()?));
                let Some(paths) = paths.collect::<Option<Vec<_>>>() else { return Ok(false) };
                self.out.scalar(paths.join(","))?;
            }
            WellKnown::Any => self.any(fields, depth)?,
        }
        Ok(true)
    }

    fn any(&mut self, fields: &Fields<'_>, depth: usize) -> Result<()> {
        let (url, content) = (text(fields.last(1))?, fields.last(2));
        if url.is_empty() && bytes(content).is_empty() {
            return self.out.raw("{}");
        }
        self.out.raw("{")?;
        self.out.key(TYPE_KEY)?;
        self.out.scalar(url)?;
        match well_known::resolve(self.types, url, &mut self.budget)? {
            Some(message) if WellKnown::of(message).is_some() => {
                self.out.key("value")?;
                self.message(message, content.as_slice(), depth + 1).map_err(|error| error.in_field("value"))?;
            }
            Some(message) => {
                let fields = Fields::read(message, content.as_slice(), depth + 1, &mut self.budget)?;
                self.members(message, &fields, depth + 1)?;
            }
            None => {
                self.out.key(BYTES_KEY)?;
                self.base64(bytes(content))?;
            }
        }
        self.out.raw("}")
    }
}
