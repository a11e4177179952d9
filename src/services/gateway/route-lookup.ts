/** A `Lookup` that reports missing topics and partitions as problems of the HTTP API. */
import { Lookup } from "../../client/cluster/lookup.js"
import { unknownPartition, unknownTopic } from "../../core/http/problem.js"

export class RouteLookup extends Lookup {
  protected override unknownTopic = unknownTopic
  protected override unknownPartition = unknownPartition
}
