//! PostgreSQL's `timestamptz` in its binary format.

use sqlx::{
    Decode, Encode, Postgres, Type,
    encode::IsNull,
    error::BoxDynError,
    postgres::{PgArgumentBuffer, PgHasArrayType, PgTypeInfo, PgValueRef, types::Oid},
};

/// 2000-01-01 in Unix milliseconds.
const POSTGRES_EPOCH_MS: i64 = 946_684_800_000;

/// Microseconds since 2000-01-01 UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Timestamp(pub(crate) i64);

impl Timestamp {
    /// `-infinity`.
    pub(crate) const MIN: Timestamp = Timestamp(i64::MIN);
    /// `infinity`.
    pub(crate) const MAX: Timestamp = Timestamp(i64::MAX);

    /// An SQL constant, rounded down to a second.
    pub(crate) fn to_sql(self) -> String {
        match self {
            Self::MIN => "timestamptz '-infinity'".to_owned(),
            Self::MAX => "timestamptz 'infinity'".to_owned(),
            Self(micros) => format!("to_timestamp({})", micros.div_euclid(1_000_000) + POSTGRES_EPOCH_MS / 1_000),
        }
    }

    /// The end of a Unix millisecond, so that a delay counted from a truncated time never ends early.
    pub(crate) fn end_of_millisecond(unix_ms: i64) -> Self {
        Self((unix_ms + 1 - POSTGRES_EPOCH_MS) * 1_000)
    }

    pub(super) fn plus_ms(self, milliseconds: i64) -> Self {
        Self(self.0.saturating_add(milliseconds.saturating_mul(1_000)))
    }
}

impl Type<Postgres> for Timestamp {
    fn type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(1184))
    }
}

impl PgHasArrayType for Timestamp {
    fn array_type_info() -> PgTypeInfo {
        PgTypeInfo::with_oid(Oid(1185))
    }
}

impl Decode<'_, Postgres> for Timestamp {
    fn decode(value: PgValueRef<'_>) -> Result<Self, BoxDynError> {
        <i64 as Decode<Postgres>>::decode(value).map(Self)
    }
}

impl Encode<'_, Postgres> for Timestamp {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        Encode::<Postgres>::encode_by_ref(&self.0, buffer)
    }
}
