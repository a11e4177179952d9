/** Lists the loads of the group `mission`, and their rows with the targets. The limit of each figure is the model's. */
import type { Figure, Row } from "../rows.js"
import type { Rate } from "./clients.js"

export const missionName = "mission"

export interface Load {
  readonly row: string
  readonly label: string
  readonly rate: Rate
  /** Each run has new nodes, without a warm-up. */
  readonly isCold?: true
  /** Ottla's client with its defaults, in place of librdkafka. */
  readonly hasOwnClient?: true
  readonly targets?: Readonly<Record<string, Pick<Figure, "absolute" | "ofLimit">>>
}

export const loads: readonly Load[] = [
  { row: "mission/200", label: "steady", rate: 200, targets: { cpu: { ofLimit: 1.4 } } },
  { row: "mission/1000", label: "steady", rate: 1000, targets: { p50: { ofLimit: 2.5 }, p99: { absolute: 10 } } },
  { row: "mission/5000", label: "steady", rate: 5000, targets: { p50: { ofLimit: 2.5 } } },
  { row: "mission/own-client", label: "steady, with Ottla's client and its defaults", rate: 1000, hasOwnClient: true },
  { row: "mission/start", label: "the first 10 s after a start", rate: 1000, isCold: true },
  { row: "mission/five-groups", label: "highest rate with five reading groups", rate: "highest" },
]

function rowOf({ row, label, rate, targets }: Load): Row {
  const figure = (name: string, work: string, unit: Figure["unit"]): Figure => ({
    id: `${row}/${name}`,
    work,
    unit,
    better: name === "rate" ? "more" : "less",
    ...targets?.[name],
  })
  const first =
    rate === "highest"
      ? [figure("rate", label, "records/s")]
      : [figure("p50", `${rate.toLocaleString("en-US")} records/s, ${label}: p50`, "ms"), figure("p99", "p99", "ms")]
  return { row, group: missionName, isMain: true, figures: [...first, figure("cpu", "CPU per record", "CPU-us")] }
}

export const missionRows: readonly Row[] = loads.map(rowOf)
