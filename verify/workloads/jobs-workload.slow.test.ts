import { jobsWorkload } from "./jobs-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("jobs", jobsWorkload, { good: 6 })
