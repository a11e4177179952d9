import { translatedMirrorWorkload } from "./translated-mirror-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("translated-mirror", translatedMirrorWorkload, { good: 2 })
