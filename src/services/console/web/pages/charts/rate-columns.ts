/** Defines the columns of a table for the present rates of topics or brokers. */
import type { Rates } from "../../../shared/load.js"
import type { Column } from "../../kit/table.js"
import { byteRateText, recordRateText } from "./chart-card.js"

export const rateColumns: readonly Column<Partial<Rates>>[] = (
  [
    ["Records in", "recordsInPerS", recordRateText],
    ["Bytes in", "bytesInPerS", byteRateText],
    ["Bytes out", "bytesOutPerS", byteRateText],
  ] as const
).map(([title, key, text]) => ({
  title,
  isNumber: true,
  width: 7,
  value: (row) => row[key] ?? null,
  show: (row) => text(row[key]),
}))
