import { isLong } from "../harness/series.js"
import { clusterWorkload, lastingWorkload } from "./cluster-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("cluster", clusterWorkload, { good: 4, lying: 8 })
if (isLong) workloadConformance("lasting", lastingWorkload, { good: 10 })
