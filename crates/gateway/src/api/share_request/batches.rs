//! Validates the acknowledgement batches of one partition. Rules: `KafkaApis.validateAcknowledgementBatches`.

use std::ops::Range;

use store::{AcknowledgeType, Offset};
use wire::ErrorCode;

use super::failure::Failure;

/// Leaves room for the conversions to exclusive ends and to `enqueue_seq`.
const MAX_OFFSET: i64 = i64::MAX - 2;

#[derive(Debug, Clone, Copy)]
pub(in crate::api) struct Batch<'r> {
    pub(in crate::api) first_offset: i64,
    pub(in crate::api) last_offset: i64,
    /// One for all offsets, or one for each.
    pub(in crate::api) types: &'r [i8],
}

/// Converts batches to at most `max_runs` runs of one type each.
pub(super) fn runs(
    batches: &[Batch<'_>],
    is_renew_ack: bool,
    max_runs: usize,
) -> Result<Vec<(Range<Offset>, AcknowledgeType)>, Failure> {
    let mut runs: Vec<(Range<Offset>, AcknowledgeType)> = Vec::new();
    let mut previous_last = -1;
    for &Batch { first_offset, last_offset, types } in batches {
        if first_offset > last_offset || first_offset < previous_last || last_offset > MAX_OFFSET {
            return Err(Failure::invalid("Acknowledgement batches must have valid offsets in ascending order."));
        }
        let count = last_offset - first_offset + 1;
        if types.len() != 1 && types.len() as i64 != count {
            return Err(Failure::invalid("An acknowledgement batch must have one type, or one for each offset."));
        }
        let (mut start, step) = (Offset::new(first_offset), if types.len() == 1 { count } else { 1 });
        for &value in types {
            let (end, acknowledge_type) = (start.plus(step), parse_type(value, is_renew_ack)?);
            match runs.last_mut() {
                Some((last, last_type)) if last.end == start && *last_type == acknowledge_type => last.end = end,
                _ => runs.push((start..end, acknowledge_type)),
            }
            if runs.len() > max_runs {
                return Err(Failure::invalid("The request has too many acknowledgements."));
            }
            start = end;
        }
        previous_last = last_offset;
    }
    // Kafka's validation lets a batch start at the previous one's last offset, and then fails on that record's state.
    if runs.windows(2).any(|pair| pair[0].0.end > pair[1].0.start) {
        return Err(Failure::new(ErrorCode::InvalidRecordState, "A record is acknowledged twice."));
    }
    Ok(runs)
}

fn parse_type(value: i8, is_renew_ack: bool) -> Result<AcknowledgeType, Failure> {
    match value {
        0 => Ok(AcknowledgeType::Gap),
        1 => Ok(AcknowledgeType::Accept),
        2 => Ok(AcknowledgeType::Release),
        3 => Ok(AcknowledgeType::Reject),
        4 if is_renew_ack => Ok(AcknowledgeType::Renew),
        4 => Err(Failure::invalid("Renewing a lock requires version 2 and IsRenewAck.")),
        _ => Err(Failure::invalid("An acknowledgement type is unknown.")),
    }
}

#[cfg(test)]
mod tests {
    use super::{AcknowledgeType::*, *};

    fn convert(batches: &[(i64, i64, &[i8])]) -> Result<Vec<(i64, i64, AcknowledgeType)>, ErrorCode> {
        let batch = |&(first_offset, last_offset, types)| Batch { first_offset, last_offset, types };
        let runs = runs(&batches.iter().map(batch).collect::<Vec<_>>(), false, 4).map_err(|failure| failure.code)?;
        Ok(runs.into_iter().map(|(offsets, kind)| (offsets.start.get(), offsets.end.get() - 1, kind)).collect())
    }

    #[test]
    fn merges_adjacent_offsets_of_one_type() {
        let converted = convert(&[(0, 4, &[1]), (5, 8, &[1, 2, 2, 0]), (10, 10, &[0])]);
        assert_eq!(converted, Ok(vec![(0, 5, Accept), (6, 7, Release), (8, 8, Gap), (10, 10, Gap)]));
    }

    #[test]
    fn rejects_malformed_batches() {
        let malformed: [&[(i64, i64, &[i8])]; 11] = [
            &[(1, 0, &[1])],
            &[(-2, 0, &[1])],
            &[(i64::MIN, i64::MAX, &[1, 1])],
            &[(0, i64::MAX, &[1])],
            &[(5, 6, &[1]), (0, 1, &[1])],
            &[(0, 0, &[])],
            &[(0, 2, &[1, 1])],
            &[(0, 0, &[-1])],
            &[(0, 0, &[4])],
            &[(0, 0, &[5])],
            &[(0, 4, &[1, 2, 1, 2, 1])],
        ];
        for batches in malformed {
            assert_eq!(convert(batches), Err(ErrorCode::InvalidRequest), "{batches:?}");
        }
        assert_eq!(convert(&[(0, 1, &[1]), (1, 2, &[1])]), Err(ErrorCode::InvalidRecordState));
    }
}
