/** Shows one chart with its legend, a summary for screen readers and a table of its values. */
import { useState } from "preact/hooks"
import type { Chart, Line } from "../../../shared/load.js"
import { bytesText, countText, durationText, rateText, timeText } from "../../kit/format.js"
import { type Column, Rows } from "../../kit/table.js"
import { colourOf, Plot, type PlotProps } from "./plot.js"

type Text = (value: number | null | undefined) => string

const perSecond =
  (text: Text): Text =>
  (value) =>
    value === null || value === undefined ? text(value) : `${text(value)}/s`

export const recordRateText = perSecond(rateText)
export const byteRateText = perSecond(bytesText)

const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 }).format

const units: Readonly<Record<Chart["unit"], { name: string; text: Text; tickText(value: number): string }>> = {
  "records/s": { name: " per second", text: recordRateText, tickText: compact },
  "bytes/s": { name: " per second", text: byteRateText, tickText: bytesText },
  ms: { name: "", text: durationText, tickText: durationText },
  records: { name: " in offsets", text: countText, tickText: compact },
  jobs: { name: "", text: countText, tickText: compact },
}

function summaryOf({ name, values }: Line, text: Text): string {
  const known = values.filter((value) => value !== null)
  if (known.length === 0) return `${name}: no values.`
  const now = values.at(-1) === null ? "no value" : text(values.at(-1))
  return `${name}: now ${now}, lowest ${text(Math.min(...known))}, highest ${text(Math.max(...known))}.`
}

const clockText = (ms: number | undefined): string => timeText(ms).slice(11, 19)

export function ChartCard(props: Pick<PlotProps, "chart" | "times" | "fromMs" | "toMs">) {
  const { chart, times } = props
  const { name, text, tickText } = units[chart.unit]
  const title = chart.title + name
  const [point, setPoint] = useState<number>()
  const [hasTable, setHasTable] = useState(false)
  const summary = chart.lines.map((line) => summaryOf(line, text)).join(" ")
  const columns: Column<number>[] = [
    { title: "Time", width: 6, value: (at) => clockText(times[at]) },
    ...chart.lines.map((line) => ({ title: line.name, isNumber: true, value: (at: number) => text(line.values[at]) })),
  ]
  return (
    <figure class="card chart stack tight" aria-label={title}>
      <div class="row spread">
        <h3>
          {title} {point !== undefined && <span class="muted time">at {clockText(times[point])}</span>}
        </h3>
        {chart.lines.length > 0 && (
          <button type="button" class="quiet" aria-expanded={hasTable} onClick={() => setHasTable(!hasTable)}>
            Values
          </button>
        )}
      </div>
      {chart.lines.length === 0 ? (
        <p class="muted">
          {chart.unit === "records" ? "The lag appears here when a group commits offsets." : "There are no values yet."}
        </p>
      ) : (
        <>
          <ul class="legend">
            {chart.lines.map((line, index) => (
              <li key={line.name}>
                <i style={{ background: `var(${colourOf(index)})` }} />
                <bdi>{line.name}</bdi> <strong>{text(line.values.at(point ?? -1))}</strong>
              </li>
            ))}
          </ul>
          <Plot {...props} summary={summary} tickText={tickText} onPoint={setPoint} />
          {hasTable && <Rows label={title} rows={[...times.keys()].reverse()} columns={columns} keyOf={(at) => at} />}
        </>
      )}
    </figure>
  )
}
