/** Answers the calls for the charts, and for the present load. */
import * as v from "valibot"
import type { Handler, Handlers } from "../handler.js"
import { isOttlaTopic } from "../internal-topics.js"
import { chartsOf, known } from "../load/charts.js"
import type { History } from "../load/history.js"
import { columns, type Rows } from "../load/rates.js"
import { groupOf } from "../load/sample.js"
import { type Visible, visibleFor } from "../load/visible.js"
import type { Nothing } from "../shared/calls.js"
import type { ClusterEvent, LoadCalls, Rates, TopicRates } from "../shared/load.js"

/** Lengths of the lists of the overview. */
const rankedMax = 8
const shownEventsMax = 50

/** The limit of Kafka's protocol for a group id. */
const nameLengthMax = 32_767

function fromHistory<Output>(read: (history: History, visible: Visible) => Output): Handler<Nothing, Output> {
  return {
    kind: "read",
    input: v.strictObject({}),
    async run(user, _input, { histories }) {
      const history = histories.of(user)
      await history.use()
      return read(history, await visibleFor(user, history))
    },
  }
}

function ratesOf({ sample }: History, rows: Rows | undefined, key: string): Rates {
  const row = rows?.get(key) ?? []
  return {
    recordsInPerS: known(row[columns.recordsIn]),
    bytesInPerS: known(row[columns.bytesIn]),
    bytesOutPerS: sample?.source === "ottla" ? known(row[columns.bytesOut]) : null,
  }
}

const topicRates = (history: History, visible: Visible): TopicRates[] =>
  [...(history.values?.topics.keys() ?? [])]
    .filter(visible.topic)
    .map((topic) => ({ topic, ...ratesOf(history, history.values?.topics, topic) }))

const bytesOf = ({ bytesInPerS, bytesOutPerS }: Rates): number => (bytesInPerS ?? 0) + (bytesOutPerS ?? 0)

function visibleEvent(event: ClusterEvent, visible: Visible): ClusterEvent[] {
  if (!("topic" in event)) return visible.cluster ? [event] : []
  if (visible.topic(event.topic!)) return [event]
  return visible.cluster && event.kind === "topic-deleted" ? [{ ...event, topic: null }] : []
}

export const loadHandlers: Handlers<LoadCalls> = {
  "load.topicRates": fromHistory(topicRates),

  "load.brokers": fromHistory((history, visible) =>
    [...((visible.cluster && history.sample?.brokers) || [])].map(([id, sample]) => ({
      id,
      ...ratesOf(history, visible.allTopics() ? history.values?.brokers : undefined, String(id)),
      connections: known(sample?.connections),
      software: sample?.software ?? null,
    })),
  ),

  "load.activity": fromHistory((history, visible) => {
    const lags = new Map<string, number>()
    for (const [key, lag] of history.sample?.lags.ofReaders ?? [])
      if (visible.lag(key)) lags.set(groupOf(key), (lags.get(groupOf(key)) ?? 0) + (lag || 0))
    return {
      topics: topicRates(history, visible)
        .filter((each) => history.sample?.topics?.get(each.topic)?.isInternal !== true && !isOttlaTopic(each.topic))
        .filter((each) => bytesOf(each) > 0 || Boolean(each.recordsInPerS))
        .sort((a, b) => bytesOf(b) - bytesOf(a) || (b.recordsInPerS ?? 0) - (a.recordsInPerS ?? 0))
        .slice(0, rankedMax),
      groups: [...lags]
        .flatMap(([group, lag]) => (lag > 0 ? [{ group, lag }] : []))
        .sort((a, b) => b.lag - a.lag)
        .slice(0, rankedMax),
      groupCount: lags.size,
      events: history.events
        .flatMap((event) => visibleEvent(event, visible))
        .slice(-shownEventsMax)
        .reverse(),
    }
  }),

  "load.charts": {
    kind: "read",
    input: v.strictObject({
      of: v.picklist(["cluster", "broker", "topic", "group", "queue"]),
      name: v.pipe(v.string(), v.maxLength(nameLengthMax)),
      range: v.picklist(["live", "hour"]),
    }),
    async run(user, { range, ...subject }, { histories }) {
      const history = histories.of(user)
      await history.use(range)
      const visible = await visibleFor(user, history)
      const { clock } = user.env
      const nowMs = clock.wallMs()
      const offsetMs = nowMs - clock.monotonicMs()
      return {
        nowMs: Math.round(nowMs),
        intervalMs: history.intervalMs(range),
        times: history.tracks[range].times.map((atMs) => Math.round(atMs + offsetMs)),
        ...chartsOf(history, visible, subject, range),
      }
    },
  },
}
