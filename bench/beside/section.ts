/** Returns the section of bench/RESULTS.md with the stored figures of `npm run bench -- beside`. */
import { formatValue, peerName, type Results } from "../report.js"
import { light } from "./measure.js"
import { rows } from "./rows.js"

export const windowSeconds = 3

export function besideText(results: Results): string {
  const measured = Object.entries(rows).flatMap(([name, { text }]) => {
    const medians = results[`beside/${name}`]
    return medians === undefined ? [] : [{ name, text, ...medians }]
  })
  const occasions = new Set(
    measured.map(
      ({ version, machine, date, runs }) => `Ottla ${version}, ${machine}, ${date}, medians of ${runs} runs.`,
    ),
  )
  const lines = measured.map(
    ({ name, text, ottla, kafka }) =>
      `| ${name} | ${text} | ${formatValue(ottla, "ms")} | ${formatValue(kafka, "ms")} |`,
  )
  return `\`npm run bench -- beside\` measures a light stream while the broker does other work. librdkafka sends ${light.rate} records/s to ${light.partitions} partitions. The figures are its p99 in ms from the planned send to the consumer, in the worst window of ${windowSeconds} s. Single runs vary by a factor of two or more.

${[...occasions].join("\n\n")}

| row | other work | Ottla | ${peerName(measured)} |
|---|---|---:|---:|
${lines.join("\n")}`
}
