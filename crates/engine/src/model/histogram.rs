//! A bucketed histogram of durations. Histograms from many minutes and queues can be merged and still yield percentiles.

use crate::time::Millis;

/// Each doubling has 2³ buckets, so a bucket's midpoint is within 6.25% of its values. Up to 15ms, each value has its own bucket.
const PRECISION: u32 = 3;
/// About 49 days. Longer durations are clamped to this value.
const LONGEST_MS: i64 = u32::MAX as i64;
const BUCKETS: usize = bucket_of(LONGEST_MS as u64) + 1;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Histogram {
    /// Counts by bucket, up to the last non-empty bucket.
    counts: Vec<u64>,
}

impl Histogram {
    #[inline]
    pub fn record(&mut self, duration: Millis) {
        let bucket = bucket_of(duration.0.clamp(0, LONGEST_MS).unsigned_abs());
        if self.counts.len() <= bucket {
            self.counts.resize(bucket + 1, 0);
        }
        self.counts[bucket] += 1;
    }

    pub fn add(&mut self, other: &Histogram) {
        self.counts.resize(self.counts.len().max(other.counts.len()), 0);
        self.counts.iter_mut().zip(&other.counts).for_each(|(count, more)| *count += more);
    }

    /// Returns the number of recorded durations.
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// Returns the duration that `percent` percent of the values do not exceed, or `None` if the histogram is empty.
    pub fn percentile(&self, percent: u64) -> Option<Millis> {
        let (rank, mut below) = ((self.count() * percent).div_ceil(100).max(1), 0);
        let bucket = self.counts.iter().position(|count| {
            below += count;
            below >= rank
        });
        bucket.map(bucket_midpoint)
    }

    /// Encodes the histogram for the database. Each non-empty bucket is written as its index in one byte and its count in LEB128.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (bucket, mut count) in self.counts.iter().copied().enumerate().filter(|(_, count)| *count > 0) {
            bytes.push(bucket as u8);
            while count >= 0x80 {
                bytes.push(count as u8 | 0x80);
                count >>= 7;
            }
            bytes.push(count as u8);
        }
        bytes
    }

    /// Decodes the output of [`Histogram::to_bytes`]. Returns `None` for invalid input.
    pub fn from_bytes(mut bytes: &[u8]) -> Option<Histogram> {
        let mut counts = Vec::new();
        while let Some((bucket, rest)) = bytes.split_first() {
            let bucket = Some(usize::from(*bucket)).filter(|bucket| (counts.len()..BUCKETS).contains(bucket))?;
            let count;
            (count, bytes) = rest.split_at(rest.iter().take(6).position(|byte| *byte < 0x80)? + 1);
            counts.resize(bucket, 0);
            counts.push(count.iter().rev().fold(0, |count, byte| count << 7 | u64::from(byte & 0x7f)));
        }
        Some(Histogram { counts })
    }
}

#[inline]
const fn bucket_of(ms: u64) -> usize {
    let shift = (ms | 1 << PRECISION).ilog2() - PRECISION;
    ((shift << PRECISION) as u64 + (ms >> shift)) as usize
}

fn bucket_midpoint(bucket: usize) -> Millis {
    let shift = (bucket >> PRECISION).saturating_sub(1);
    let first = ((bucket - (shift << PRECISION)) as i64) << shift;
    Millis(first + (1 << shift) / 2)
}

#[cfg(test)]
mod histogram_tests {
    use super::*;

    fn of(durations: impl IntoIterator<Item = i64>) -> Histogram {
        let mut histogram = Histogram::default();
        durations.into_iter().for_each(|ms| histogram.record(Millis(ms)));
        histogram
    }

    #[test]
    fn durations_are_accurate_to_a_sixteenth() {
        for ms in (0..5_000).chain((12..32).flat_map(|bits| [(1 << bits) - 1, 1 << bits])).chain([LONGEST_MS]) {
            let reported = of([ms]).percentile(50).unwrap().0;
            assert!((reported - ms).abs() <= ms / 16, "{ms} became {reported}");
        }
        assert_eq!(of([-5, i64::MAX]), of([0, LONGEST_MS]));
    }

    #[test]
    fn percentiles_of_a_sum_are_those_of_all_its_durations() {
        let mut sum = of([3; 94]);
        sum.add(&of([12; 6]));
        assert_eq!([50, 94, 95].map(|percent| sum.percentile(percent).unwrap().0), [3, 3, 12]);
        assert_eq!(of([]).percentile(50), None);
    }

    #[test]
    fn bytes_round_trip_and_invalid_ones_are_rejected() {
        let histogram = of((0..70_000).chain([LONGEST_MS]));
        assert_eq!(Histogram::from_bytes(&histogram.to_bytes()), Some(histogram));
        assert_eq!(of([2; 300]).to_bytes(), [2, 0xac, 0x02]);
        for bad in [&[1][..], &[1, 0x80], &[255, 1], &[5, 1, 4, 1]] {
            assert_eq!(Histogram::from_bytes(bad), None, "{bad:?}");
        }
    }
}
