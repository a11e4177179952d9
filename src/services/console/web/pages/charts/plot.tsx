/** Draws the lines of one chart with uPlot. */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks"
import UPlot from "uplot"
import "uplot/dist/uPlot.min.css"
import type { Chart } from "../../../shared/load.js"
import { timeText } from "../../kit/format.js"

export interface PlotProps {
  readonly chart: Chart
  readonly times: readonly number[]
  readonly fromMs: number
  readonly toMs: number
  /** For screen readers. */
  readonly summary: string
  tickText(value: number): string
  /** The index of the time at the pointer. */
  onPoint(index: number | undefined): void
}

export const colourOf = (line: number): string => `--line-${line}`

/** Pixels between the labels of the time axis, and their possible steps. */
const timeSpacePx = 60
const minuteSteps = [1, 2, 5, 10, 15, 30].map((minutes) => minutes * 60_000)

function optionsOf(element: HTMLElement, props: { readonly current: PlotProps }): UPlot.Options {
  const style = getComputedStyle(element)
  const colour = (name: string) => style.getPropertyValue(name).trim()
  const axis = {
    stroke: colour("--muted"),
    font: `12px ${style.fontFamily}`,
    grid: { stroke: colour("--line"), width: 1 },
    ticks: { show: false },
  }
  const { lines, unit } = props.current.chart
  return {
    width: element.clientWidth,
    height: element.clientHeight,
    ms: 1,
    padding: [8, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [({ cursor }) => props.current.onPoint(cursor.idx ?? undefined)] },
    scales: {
      x: { range: () => [props.current.fromMs, props.current.toMs] },
      y: { range: (_plot, _min, max) => [0, Math.max((max ?? 0) * 1.1, unit === "ms" ? 1 : 4)] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: timeSpacePx,
        incrs: minuteSteps,
        values: (_plot, ticks) => ticks.map((ms) => timeText(ms).slice(11, 16)),
      },
      { ...axis, size: 68, values: (_plot, ticks) => ticks.map(props.current.tickText) },
    ],
    series: [
      {},
      ...lines.map((_line, index): UPlot.Series => {
        const stroke = colour(colourOf(index))
        return { stroke, width: 1.5, points: { show: false, size: 4, fill: stroke, filter: singlePoints } }
      }),
    ],
  }
}

/** A value between two gaps has no line. */
function singlePoints({ data }: UPlot, series: number): number[] {
  const values = data[series] as readonly (number | null)[]
  return values.flatMap((value, at) => (value !== null && values[at - 1] == null && values[at + 1] == null ? [at] : []))
}

const dataOf = ({ times, chart }: PlotProps) => [times, ...chart.lines.map(({ values }) => values)] as UPlot.AlignedData

export function Plot(props: PlotProps) {
  const element = useRef<HTMLDivElement>(null)
  const plot = useRef<UPlot | undefined>(undefined)
  const latest = useRef(props)
  latest.current = props
  const [themes, setThemes] = useState(0)
  useEffect(() => {
    const changed = () => setThemes((count) => count + 1)
    addEventListener("theme", changed)
    return () => removeEventListener("theme", changed)
  }, [])
  useLayoutEffect(() => {
    const parent = element.current!
    const made = new UPlot(optionsOf(parent, latest), dataOf(latest.current), parent)
    const sizes = new ResizeObserver(() => made.setSize({ width: parent.clientWidth, height: parent.clientHeight }))
    sizes.observe(parent)
    plot.current = made
    return () => {
      sizes.disconnect()
      made.destroy()
    }
  }, [themes, props.chart.lines.length])
  useLayoutEffect(() => plot.current!.setData(dataOf(latest.current)), [props.chart])
  return <div ref={element} class="plot" role="img" aria-label={props.summary} />
}
