import { restoreWorkload } from "./restore-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("restore", restoreWorkload, { good: 2 })
