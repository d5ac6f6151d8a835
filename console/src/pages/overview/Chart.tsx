import { useEffect, useRef, useState } from "react";
import uPlot from "uplot";
import { formatTime, NONE } from "../../lib/format";
import { useStore } from "../../lib/store";
import { theme } from "../../lib/theme";
import type { Overview } from "../../api/types";

type Sample = Overview["samples"][number];

export interface ChartDefinition {
  title: string;
  series: { label: string; field: keyof Sample }[];
  format: (value: number) => string;
}

const HEIGHT = 150;
/** Keeps the ticks of an idle chart at whole numbers. */
const MIN_RANGE = 4;

/** A time series chart. Its legend shows the values under the pointer, or else the latest values. */
export function Chart({ definition, samples }: { definition: ChartDefinition; samples: Sample[] }) {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [hovered, setHovered] = useState<number | null>(null);
  // A canvas does not follow CSS variables, so a change of theme creates the chart again.
  const currentTheme = useStore(theme);

  useEffect(() => {
    const element = container.current;
    if (!element) return;
    const chart = new uPlot(options(definition, element, setHovered), undefined, element);
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    plot.current = chart;
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [definition, currentTheme]);

  useEffect(() => {
    const values = definition.series.map(({ field }) => samples.map((sample) => sample[field]));
    plot.current?.setData([samples.map((sample) => sample.time / 1000), ...values]);
  }, [definition, samples, currentTheme]);

  const shown = samples.at(hovered ?? -1);
  return (
    <figure className="chart card">
      <figcaption>
        <strong>{definition.title}</strong>
        {hovered !== null && shown && <span className="muted">{formatTime(shown.time).slice(11)}</span>}
        {definition.series.map(({ label, field }, index) => {
          const value = shown?.[field] ?? null;
          return (
            <span key={field} className={`legend series-${index}`}>
              {label} <b>{value === null ? NONE : definition.format(value)}</b>
            </span>
          );
        })}
      </figcaption>
      <div ref={container} className="chart-plot" role="img" aria-label={`${definition.title} over time`} />
      {samples.length < 2 && <p className="chart-empty muted">Collecting samples…</p>}
    </figure>
  );
}

function options(
  definition: ChartDefinition,
  element: HTMLElement,
  onHover: (index: number | null) => void,
): uPlot.Options {
  const style = getComputedStyle(element);
  const color = (name: string) => style.getPropertyValue(name).trim();
  const axis = { stroke: color("--text-muted"), font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const timeLabel = (seconds: number, step: number) => formatTime(seconds * 1000).slice(11, step < 60 ? 19 : 16);
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [(chart) => onHover(chart.cursor.idx ?? null)] },
    scales: { y: { range: (_chart, _min, max) => [0, Math.max(max * 1.1, MIN_RANGE)] } },
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        grid: { show: false },
        values: (_chart, ticks, _axis, _space, step) => ticks.map((tick) => timeLabel(tick, step)),
      },
      {
        ...axis,
        size: 68,
        grid: { stroke: color("--border"), width: 1 },
        values: (_chart, ticks) => ticks.map(definition.format),
      },
    ],
    series: [
      {},
      ...definition.series.map((_series, index) => {
        const stroke = color(`--series-${index}`);
        return { stroke, fill: `${stroke}1a`, width: 1.5, points: { show: false } };
      }),
    ],
  };
}
