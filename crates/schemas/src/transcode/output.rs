//! Writes compact JSON text of a limited size.

use std::io::{self, Write};

use serde::Serialize;

use super::{Error, Result, check_size};

#[derive(Default)]
pub(crate) struct Output(Vec<u8>);

impl Output {
    pub(crate) fn raw(&mut self, text: &str) -> Result<()> {
        self.write_all(text.as_bytes()).map_err(|_| Error::too_large())
    }

    /// Writes a string, an integer or a boolean.
    pub(crate) fn scalar(&mut self, value: impl Serialize) -> Result<()> {
        serde_json::to_writer(self, &value).map_err(|_| Error::too_large())
    }

    pub(crate) fn float<T: Serialize + Copy + Into<f64>>(&mut self, value: T) -> Result<()> {
        match value.into() {
            f64::INFINITY => self.scalar("Infinity"),
            f64::NEG_INFINITY => self.scalar("-Infinity"),
            number if number.is_nan() => self.scalar("NaN"),
            _ => self.scalar(value),
        }
    }

    /// Starts an item of the open array.
    pub(crate) fn item(&mut self) -> Result<()> {
        if matches!(self.0.last(), Some(b'[' | b'{')) { Ok(()) } else { self.raw(",") }
    }

    /// Starts a member of the open object.
    pub(crate) fn key(&mut self, key: &str) -> Result<()> {
        self.item()?;
        self.scalar(key)?;
        self.raw(":")
    }

    pub(crate) fn finish(self) -> Result<String> {
        String::from_utf8(self.0).map_err(Error::new)
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        check_size(self.0.len() + bytes.len()).map_err(|_| io::ErrorKind::FileTooLarge)?;
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
