import { isLong } from "../harness/series.js"
import { restoreWorkload } from "./restore-workload.js"
import { workloadConformance } from "./workload.conformance.js"

if (isLong) workloadConformance("restore", restoreWorkload, { good: 2 })
