import { waitsWorkload } from "./waits-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("waits", waitsWorkload, { good: 6 })
