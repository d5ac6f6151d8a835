//! A statement and its encoded parameters. sqlx does not expose the parameters of its own queries.

use sqlx::{
    Encode, Execute, Postgres, SqlStr, Type,
    encode::IsNull,
    error::BoxDynError,
    postgres::{PgArgumentBuffer, PgArguments},
    query::Query,
};

use crate::relay::Step;

/// A query of sqlx.
pub type Statement<'q> = Query<'q, Postgres, PgArguments>;

/// Lets the same code bind the parameters of a [`Statement`] and of a [`Bound`].
pub trait Bind: Sized {
    /// Appends the next parameter. An encoding error is reported when the statement runs.
    fn bind<'t, T: Encode<'t, Postgres> + Type<Postgres>>(self, value: T) -> Self;
}

/// Supports the built-in types except JSON, whose encoding sqlx completes after it has described the statement.
pub struct Bound {
    sql: SqlStr,
    types: Vec<u32>,
    parameters: PgArgumentBuffer,
    error: Option<BoxDynError>,
}

impl Bound {
    /// `statement` must have no parameters bound yet.
    pub fn new(statement: Statement<'_>) -> Bound {
        Bound { sql: statement.sql(), types: Vec::new(), parameters: PgArgumentBuffer::default(), error: None }
    }

    pub(super) fn into_step(mut self) -> Result<Step, sqlx::Error> {
        if let Some(error) = self.error {
            return Err(sqlx::Error::Encode(error));
        }
        Ok(Step {
            sql: self.sql,
            types: self.types,
            parameters: std::mem::take(&mut *self.parameters),
            copy_data: None,
        })
    }

    fn encode<'t, T: Encode<'t, Postgres> + Type<Postgres>>(&mut self, value: T) -> Result<(), BoxDynError> {
        self.types.push(T::type_info().oid().ok_or("a pipeline parameter must have a built-in type")?.0);
        let start = self.parameters.len();
        self.parameters.extend([0; 4]);
        let length = match value.encode(&mut self.parameters)? {
            IsNull::Yes => -1,
            IsNull::No => i32::try_from(self.parameters.len() - start - 4)?,
        };
        self.parameters[start..start + 4].copy_from_slice(&length.to_be_bytes());
        Ok(())
    }
}

impl Bind for Bound {
    fn bind<'t, T: Encode<'t, Postgres> + Type<Postgres>>(mut self, value: T) -> Self {
        if let Err(error) = self.encode(value) {
            self.error.get_or_insert(error);
        }
        self
    }
}

impl Bind for Statement<'_> {
    fn bind<'t, T: Encode<'t, Postgres> + Type<Postgres>>(self, value: T) -> Self {
        Statement::bind(self, value)
    }
}
