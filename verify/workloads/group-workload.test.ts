import { groupWorkload } from "./group-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("groups", groupWorkload, { good: 6, lying: 24 })
