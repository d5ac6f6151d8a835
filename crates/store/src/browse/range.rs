//! Offset ranges, which a scan consumes from one end.

use crate::offset::Offset;

/// The offsets of one partition that remain to be scanned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScanRange {
    pub partition: i32,
    pub from: Offset,
    /// Exclusive.
    pub until: Offset,
}

/// The offset order of a scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    Forward,
    Backward,
}

impl Direction {
    /// Maps a timestamp or a seq to a key that is highest for the record to return first.
    pub(super) fn priority(self, position: i64) -> i64 {
        match self {
            Direction::Forward => !position,
            Direction::Backward => position,
        }
    }
}

impl ScanRange {
    pub(super) fn is_empty(&self) -> bool {
        self.from >= self.until
    }

    pub(super) fn len(&self) -> i64 {
        self.until.get().saturating_sub(self.from.get())
    }

    pub(super) fn last(&self) -> Offset {
        self.until.plus(-1)
    }

    pub(super) fn contains(&self, offset: Offset) -> bool {
        (self.from..self.until).contains(&offset)
    }

    /// Removes `offset` and the offsets that precede it in scan order.
    pub(super) fn advance_past(&mut self, offset: Offset, direction: Direction) {
        match direction {
            Direction::Forward => self.from = self.from.max(offset.next()).min(self.until),
            Direction::Backward => self.until = self.until.min(offset).max(self.from),
        }
    }

    /// Restores `offset` and the offsets that follow it in scan order.
    pub(super) fn rewind_to(&mut self, offset: Offset, direction: Direction) {
        match direction {
            Direction::Forward => self.from = self.from.min(offset),
            Direction::Backward => self.until = self.until.max(offset.next()),
        }
    }
}
