//! Sends the due ticks of schedules and calculates their next ticks (queues.md section 10).

use std::{
    collections::{BTreeMap, HashMap},
    ops::RangeInclusive,
};

use croner::CronError;
use sqlx::{PgConnection, Row, postgres::PgRow};

use super::cron::{Cron, ZonePeriod};
use crate::{
    database::{Database, statements},
    error::{StoreError, is_invalid_parameter},
};

/// Schedules per transaction.
const BATCH: i32 = 200;
/// If a tick is later than this, its job also stands for all other ticks that have been missed.
const MAX_CATCH_UP_SECONDS: i64 = 60;

statements! {
    pub(super) struct ScheduleStatements;

    /// ($1 schedules) → name, version, cron, time_zone, is_tick, due_at and now as Unix times. The lock ends with the
    /// statement; it only leaves out the schedules that an open transaction has changed.
    due: "SELECT name, xmin::text AS version, cron, time_zone, is_tick, \
            floor(extract(epoch FROM greatest(s.due_at, 'epoch')))::bigint AS due_at, \
            floor(extract(epoch FROM now()))::bigint AS now \
        FROM {kafka_schedule} s WHERE s.due_at <= now() ORDER BY s.due_at LIMIT $1 FOR UPDATE SKIP LOCKED";

    /// ($1 time zone, $2 first time, $3 last time) → starts_at, utc_offset.
    zone_offsets: "SELECT starts_at, utc_offset FROM {kafka_zone_offsets}($1, $2, $3)";

    /// ($1 names, $2 versions, $3 next ticks, $4 errors) → name, new_error of each schedule that was advanced.
    advance: "SELECT s.name, a.new_error \
        FROM unnest($1::text[], $2::text[], $3::bigint[], $4::text[]) s(name, version, next_tick, failure), \
            {kafka_advance_schedule}(s.name, s.version, s.next_tick, s.failure) a";
}

struct DueSchedule {
    name: String,
    version: String,
    time_zone: String,
    /// The next tick is the first after this time.
    after: i64,
    /// The expression and its search range.
    cron: Result<(Cron, RangeInclusive<i64>), CronError>,
}

impl DueSchedule {
    fn read(row: &PgRow) -> Result<Self, sqlx::Error> {
        let (due_at, now): (i64, i64) = (row.try_get("due_at")?, row.try_get("now")?);
        let is_missed = row.try_get("is_tick")? && now - due_at > MAX_CATCH_UP_SECONDS;
        let after = if is_missed { now } else { due_at };
        let cron =
            Cron::parse(row.try_get("cron")?).and_then(|cron| cron.search_range(after).map(|range| (cron, range)));
        Ok(Self {
            name: row.try_get("name")?,
            version: row.try_get("version")?,
            time_zone: row.try_get("time_zone")?,
            after,
            cron,
        })
    }

    fn next_tick(&self, zones: &HashMap<&str, Vec<ZonePeriod>>) -> Result<i64, String> {
        let cron_error = |error: &CronError| format!("cannot evaluate cron: {}", error.to_string().escape_default());
        let (cron, _) = self.cron.as_ref().map_err(cron_error)?;
        let zone = zones.get(self.time_zone.as_str());
        let zone = zone.ok_or_else(|| format!("PostgreSQL does not recognize time_zone \"{}\"", self.time_zone))?;
        cron.next_tick(self.after, zone).map_err(|error| cron_error(&error))
    }
}

/// Advances a batch of due schedules by one tick each, and returns their number. Their jobs are then in the outbox.
pub(super) async fn advance_schedules(db: &Database, statements: &ScheduleStatements) -> Result<usize, StoreError> {
    let mut connection = db.acquire_for_coordination().await?;
    let rows = statements.due().bind(BATCH).fetch_all(&mut *connection).await?;
    let due = rows.iter().map(DueSchedule::read).collect::<Result<Vec<_>, _>>()?;
    if due.is_empty() {
        return Ok(0);
    }
    let zones = load_zones(&mut connection, statements, &due).await?;
    let (names, versions): (Vec<&str>, Vec<&str>) =
        due.iter().map(|schedule| (schedule.name.as_str(), schedule.version.as_str())).unzip();
    let outcomes = due.iter().map(|schedule| schedule.next_tick(&zones));
    let (ticks, errors): (Vec<Option<i64>>, Vec<Option<String>>) =
        outcomes.map(|tick| (tick.as_ref().ok().copied(), tick.err())).unzip();
    let advance = statements.advance().bind(names).bind(versions).bind(ticks).bind(errors);
    let advanced = advance.fetch_all(&mut *connection).await?;
    for row in &advanced {
        if let Some(error) = row.try_get::<Option<&str>, _>("new_error")? {
            let schedule: &str = row.try_get("name")?;
            tracing::warn!(
                schedule,
                error,
                "a schedule cannot enqueue its job and skips its ticks; correct the cause or remove the schedule"
            );
        }
    }
    Ok(advanced.len())
}

/// Omits the zones that PostgreSQL does not recognize, as after a restore on another server.
async fn load_zones<'a>(
    connection: &mut PgConnection,
    statements: &ScheduleStatements,
    due: &'a [DueSchedule],
) -> Result<HashMap<&'a str, Vec<ZonePeriod>>, StoreError> {
    let mut ranges: BTreeMap<&str, (i64, i64)> = BTreeMap::new();
    for schedule in due {
        if let Ok((_, range)) = &schedule.cron {
            let (first, last) = ranges.entry(&schedule.time_zone).or_insert((i64::MAX, i64::MIN));
            (*first, *last) = (*range.start().min(first), *range.end().max(last));
        }
    }
    let read =
        |row: &PgRow| Ok(ZonePeriod { starts_at: row.try_get("starts_at")?, utc_offset: row.try_get("utc_offset")? });
    let mut zones = HashMap::new();
    for (zone, (first, last)) in ranges {
        match statements.zone_offsets().bind(zone).bind(first).bind(last).fetch_all(&mut *connection).await {
            Ok(rows) => {
                zones.insert(zone, rows.iter().map(read).collect::<Result<_, sqlx::Error>>()?);
            }
            Err(error) if is_invalid_parameter(&error) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(zones)
}
