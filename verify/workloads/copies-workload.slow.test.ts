import { loadBalancer } from "../../src/programs/node/parts/balancer.js"
import { workloads } from "../simulate/seeds.js"
import { workloadConformance } from "./workload.conformance.js"

await loadBalancer()

workloadConformance("copies", workloads.find(({ name }) => name === "copies")!, { good: 3 })
