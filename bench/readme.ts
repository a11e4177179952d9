/** Returns the README's section on speed, and its picture. Each pair has a fixed row, whichever system wins it. */
import { rows as besideRows } from "./beside/rows.js"
import { awaitedId, jobsId } from "./library-figures.js"
import { higherPeerRow } from "./ordinary/large-text.js"
import { largeBatchRows } from "./ordinary/rows.js"
import { type Pair, pairsChart, pairsText, shown } from "./pairs-chart.js"
import { peerName, type Results } from "./report.js"
import { type Figure, figures } from "./rows.js"
import { comparedLines } from "./summary.js"

export const speedImage = "docs/images/speed.svg"

const largeRow = "flood/lz4/30/500"
const replicatedRow = `3x1/${largeRow}`
const replicatedZstdRow = "3x1/flood/zstd/30/500"
const smallId = "flood/lz4/100/50/rate"
const latencyId = "steady/lz4/100/10000/p99"
const replicaId = (rate: number): string => `mission/${rate}/p99`

type Comparison = Pick<Figure, "id" | "work" | "unit" | "better">

/** The figures among which the worst case is searched. */
const comparisons: readonly Comparison[] = [
  ...comparedLines(largeBatchRows).map(([id, work]) => ({ ...figures.find((figure) => figure.id === id)!, work })),
  ...Object.entries(besideRows).map(
    ([name, { text }]): Comparison => ({
      id: `beside/${name}`,
      work: `the p99 latency of a light load ${text.startsWith("no ") ? "with" : "while"} ${text}`,
      unit: "ms",
      better: "less",
    }),
  ),
]
const withKafkaIds = [
  ...[largeRow, replicatedRow, replicatedZstdRow].flatMap((row) => [`${row}/rate`, `header/${row}/rate`]),
  ...[smallId, latencyId, "start/time", "start/resident"],
]
const withLibraryIds = [awaitedId, jobsId]
export const readmeIds: readonly string[] = [
  ...comparisons.map(({ id }) => id),
  ...withLibraryIds,
  ...[200, 5000].map(replicaId),
]

const largeRateOfKafka = (results: Results, row: string): number =>
  results[`${higherPeerRow(results, row)}/rate`]!.kafka!

function pairsOf(results: Results): Pair[] {
  const withKafka = (id: string, value = results[id]!.kafka!) => ({
    own: results[id]!.ottla!,
    peer: { name: "Apache Kafka", value },
  })
  const withLibrary = (id: string, name: string) => ({
    own: results[id]!.ottla!,
    peer: { name, value: results[id]!.library!.value },
  })
  const memory = results["start/resident"]!
  return [
    {
      name: "Large compressed batches",
      load: "writing batches of 500 records with lz4, default settings",
      better: "more",
      unit: "records/s",
      ...withKafka(`${largeRow}/rate`, largeRateOfKafka(results, largeRow)),
      remark: `Ottla with ottla.batch.validation=header: ${shown(results[`header/${largeRow}/rate`]!.ottla!)} records/s`,
    },
    {
      name: "Small batches",
      load: "writing batches of 50 records with lz4",
      better: "more",
      unit: "records/s",
      ...withKafka(smallId),
    },
    {
      name: "Latency",
      load: "p99 to the consumer at 10,000 records/s, with 5 ms of batching",
      better: "less",
      unit: "ms",
      ...withKafka(latencyId),
    },
    {
      name: "Start and memory",
      load: "time until the broker's first response",
      better: "less",
      unit: "ms",
      ...withKafka("start/time"),
      remark: `Memory after the start: Ottla ${shown(memory.ottla!)} MB, Apache Kafka ${shown(memory.kafka!)} MB`,
    },
    {
      name: "Awaited sends",
      load: "Ottla's client or kafkajs, and one caller that awaits each send",
      better: "more",
      unit: "sends/s",
      ...withLibrary(awaitedId, "kafkajs"),
    },
    {
      name: "Jobs",
      load: "four workers with an empty handler; Redis syncs each write",
      better: "more",
      unit: "jobs/s",
      ...withLibrary(jobsId, "BullMQ"),
      remark: `BullMQ with Redis's defaults, without syncs: ${shown(results[jobsId]!.library!.withDefaults!)} jobs/s`,
    },
  ]
}

function worstCase(results: Results): string {
  const compared = comparisons.filter(({ id }) => results[id]!.kafka !== undefined)
  const lossOf = ({ id, better }: Comparison): number =>
    (results[id]!.ottla! / results[id]!.kafka!) ** (better === "less" ? 1 : -1)
  const { id, work, unit } = compared.toSorted((a, b) => lossOf(b) - lossOf(a))[0]!
  const { ottla, kafka } = results[id]!
  return `**Ottla's worst case** in ${compared.length} comparisons of speed and memory with Apache Kafka is ${work}: ${shown(ottla!)} ${unit} against ${shown(kafka!)} ${unit}.`
}

/** Undefined: a figure is missing. */
export function speedSection(results: Results): { readonly text: string; readonly chart: string } | undefined {
  if (readmeIds.some((id) => results[id]?.ottla === undefined)) return undefined
  if (withKafkaIds.some((id) => results[id]!.kafka === undefined)) return undefined
  if (withLibraryIds.some((id) => results[id]!.library === undefined)) return undefined
  if (results[jobsId]!.library!.withDefaults === undefined) return undefined
  const pairs = pairsOf(results)
  const own = (id: string): string => shown(results[id]!.ottla!)
  const library = (id: string): string => results[id]!.library!.name
  const text = `<!-- Generated by npm run bench. -->

![${pairsText(pairs)}](${speedImage})

- **Conditions:** one broker shares two cores with its load; records have 1 KB and jobs 100 bytes; the first two loads send prepared batches, without a client library; Ottla ${results[awaitedId]!.version} syncs to the disk before it acknowledges, and ${peerName(readmeIds.map((id) => results[id]))} does not; ${library(awaitedId)} sends to Ottla's broker, and jobs are compared with ${library(jobsId)}.
- ${worstCase(results)}
- **Three replicas**, which also share two cores, store ${own(`${replicatedRow}/rate`)} records/s in large batches with lz4 and ${own(`${replicatedZstdRow}/rate`)} with zstd (Apache Kafka: ${shown(largeRateOfKafka(results, replicatedRow))} and ${shown(largeRateOfKafka(results, replicatedZstdRow))}); without batching, their p99 latency is ${own(replicaId(200))} ms at 200 records/s and ${own(replicaId(5000))} ms at 5,000.

[Performance](docs/reference/performance.md) has more loads, the machines and the method.`
  return { text, chart: pairsChart(pairs) }
}
