/** Shows the charts of the cluster, a broker, a topic, a group or a queue. The parameter `range` selects the time. */
import { type Range, rangeMs, type Subject } from "../../../shared/load.js"
import { useCall } from "../../kit/api.js"
import { durationText, timeZone } from "../../kit/format.js"
import { Loaded, Section } from "../../kit/layout.js"
import { useChoice } from "../../kit/router.js"
import { ChartCard } from "./chart-card.js"
import "./charts.css"

const ranges = { live: { title: "Live", everyMs: 2000 }, hour: { title: "Last hour", everyMs: 10_000 } } as const

export function Charts({ of, name }: Subject) {
  const [range, setRange] = useChoice<Range>("range", ["live", "hour"])
  const result = useCall("load.charts", { of, name, range }, ranges[range].everyMs)
  const choice = (
    <div class="row range">
      {(["live", "hour"] as const).map((each) => (
        <button key={each} type="button" aria-pressed={each === range} onClick={() => setRange(each)}>
          {ranges[each].title}
        </button>
      ))}
    </div>
  )
  return (
    <Section title="Charts" actions={choice}>
      <Loaded result={result}>
        {({ charts, notes, times, nowMs, intervalMs }) => (
          <>
            <div class="charts">
              {charts.map((chart) => (
                <ChartCard key={chart.title} chart={chart} times={times} fromMs={nowMs - rangeMs[range]} toMs={nowMs} />
              ))}
            </div>
            <p class="muted">
              {charts.length > 0 && `One value every ${durationText(intervalMs)}. Times are in ${timeZone}. `}
              {notes.join(" ")}
            </p>
          </>
        )}
      </Loaded>
    </Section>
  )
}
