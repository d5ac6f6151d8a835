use std::fmt;

use prometheus_client::{
    encoding::{DescriptorEncoder, EncodeCounterValue, EncodeGaugeValue, EncodeLabelSet, NoLabelSet},
    metrics::MetricType,
};

use super::{definitions::Definition, histogram::Distribution};

/// The labels of a metric that has only one series.
pub(super) const ALONE: [(&str, &str); 0] = [];

/// Writes metrics, each with all its series.
pub(super) struct Text<'e>(pub(super) DescriptorEncoder<'e>);

impl Text<'_> {
    pub(super) fn gauge(
        &mut self,
        definition: &Definition,
        series: impl IntoIterator<Item = (impl EncodeLabelSet, impl EncodeGaugeValue)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(definition.name, definition.help, None, MetricType::Gauge)?;
        series.into_iter().try_for_each(|(labels, value)| metric.encode_family(&labels)?.encode_gauge(&value))
    }

    /// The name is told with `_total` behind it.
    pub(super) fn counter(
        &mut self,
        definition: &Definition,
        series: impl IntoIterator<Item = (impl EncodeLabelSet, impl EncodeCounterValue)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(definition.name, definition.help, None, MetricType::Counter)?;
        series.into_iter().try_for_each(|(labels, value)| {
            metric.encode_family(&labels)?.encode_counter::<NoLabelSet, _, f64>(&value, None)
        })
    }

    pub(super) fn histogram(
        &mut self,
        definition: &Definition,
        series: impl IntoIterator<Item = (impl EncodeLabelSet, Distribution)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(definition.name, definition.help, None, MetricType::Histogram)?;
        series.into_iter().try_for_each(|(labels, Distribution { sum, count, buckets })| {
            metric.encode_family(&labels)?.encode_histogram::<NoLabelSet>(sum, count, &buckets, None)
        })
    }
}
