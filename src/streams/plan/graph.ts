/** Declares the nodes and stores of a topology. */
export interface StoreSpec {
  readonly name: string
  readonly kind: string
}

export interface GraphNode {
  readonly name: string
}
