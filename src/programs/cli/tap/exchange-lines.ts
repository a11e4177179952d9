/**
 * Formats an exchange as lines for people.
 *
 * Order: time, latency, client and broker, API, details, errors. Control characters from the network are replaced, so
 *        that they cannot control the terminal.
 */
import { sizeText } from "../../command/text.js"
import type { Exchange, PartitionFacts } from "./exchange.js"
import type { RecordData } from "./record-data.js"

/** Number of partitions printed in a line. The others are only counted. */
const partitionsNamed = 4
const recordTextMax = 60

/** Replaces control characters, because a terminal would carry them out as commands. */
const plain = (text: string): string => text.replace(/\p{Cc}/gu, ".")

const timeText = (ms: number): string => {
  const date = new Date(ms)
  const two = (value: number) => String(value).padStart(2, "0")
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(":")
  return `${time}.${String(date.getMilliseconds()).padStart(3, "0")}`
}

const latencyText = ({ latencyMs, outcome }: Exchange): string =>
  latencyMs === null ? (outcome === "answered" ? "" : "-") : `${latencyMs.toFixed(latencyMs < 10 ? 1 : 0)} ms`

export function exchangeLines(exchange: Exchange): string[] {
  const { time, clientId, client, broker, api, version, request, answer, records } = exchange
  const who = `${clientId || client} > ${broker}`
  const what = version === null || version < 0 ? api : `${api} ${version}`
  const parts = [
    timeText(time),
    latencyText(exchange).padStart(8),
    who.padEnd(30),
    what.padEnd(22),
    ...details(exchange),
  ]
  return [
    parts.join("  ").trimEnd(),
    ...(request === null ? [] : [`    request  ${JSON.stringify(request)}`]),
    ...(answer === null ? [] : [`    answer   ${JSON.stringify(answer)}`]),
    ...(records ?? []).map((record) => `    ${recordText(record)}`),
  ].map(plain)
}

const outcomes = {
  answered: [],
  unanswered: ["(acks=0)"],
  lost: ["(no response: the connection was closed)"],
  unasked: ["(a response without a request)"],
} as const

function details(exchange: Exchange): string[] {
  const { clientSoftware, groupIds, transactionalIds, partitions, errors, unread, outcome } = exchange
  return [
    ...(clientSoftware === null ? [] : [clientSoftware]),
    ...groupIds.map((id) => `group ${id}`),
    ...transactionalIds.map((id) => `transaction ${id}`),
    ...(partitions.length === 0 ? [] : [partitionsText(partitions)]),
    ...(unread === null ? [] : [`(${unread}, passed on unchanged)`]),
    ...outcomes[outcome],
    // An error of a printed partition already stands beside that partition.
    ...errors.filter((error) => !namedPartitions(partitions).some((each) => each.error === error)),
  ]
}

/** Partitions with an error come first, then those with records. */
function namedPartitions(partitions: readonly PartitionFacts[]): PartitionFacts[] {
  const matters = ({ records, bytes, error }: PartitionFacts) =>
    Number(error !== null) * 2 + Number((records ?? bytes) !== null)
  return partitions.toSorted((a, b) => matters(b) - matters(a)).slice(0, partitionsNamed)
}

function partitionsText(partitions: readonly PartitionFacts[]): string {
  const named = namedPartitions(partitions).map(partitionText)
  const more = partitions.length - named.length
  return [...named, ...(more > 0 ? [`${more} more`] : [])].join(", ")
}

function partitionText({ topic, partition, offset, records, bytes, error }: PartitionFacts): string {
  const place = `${topic}${partition === null ? "" : `-${partition}`}${offset === null ? "" : `@${offset}`}`
  const count = records === null ? "" : ` ${records} record${records === 1 ? "" : "s"}`
  return `${place}${count}${bytes === null ? "" : ` ${sizeText(bytes)}`}${error === null ? "" : ` ${error}`}`
}

function recordText({ topic, partition, offset, key, value, headers }: RecordData): string {
  const short = (text: string | null) =>
    text === null ? "null" : text.length > recordTextMax ? `${text.slice(0, recordTextMax)}...` : text
  const place = `${topic}-${partition}${offset === null ? "" : `@${offset}`}`
  const marks = headers.map((header) => `${header.key}=${short(header.value)}`)
  return [place, `${short(key)}: ${short(value)}`, ...marks].join("  ")
}
