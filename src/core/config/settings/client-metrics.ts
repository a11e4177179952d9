/** Declares the settings of a client metrics subscription (KIP-714). */
import { none } from "../config-entry.js"

export const clientMetricSettings = [
  none("interval.ms", "int", "300000", { text: "Time between two reports of a client." }),
  none("match", "list", "", {
    text: "Clients that report, as `name=expression`, separated by commas; empty selects all.",
  }),
  none("metrics", "list", "", { text: "Prefixes of the names of reported metrics; `*` selects all." }),
] as const
