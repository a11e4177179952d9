/** Defines the result and the error of the readers of binary key stores. */

export class StoreProblem extends Error {
  override name = "StoreProblem"
  constructor(readonly problem: "password" | "algorithm") {
    super(problem)
  }
}

/** In DER format. The keys are PKCS8, and usually still encrypted. */
export interface BinaryStore {
  readonly certificates: Buffer[]
  /** Those that count if the file is a trust store. Default: all. */
  readonly trusted?: Buffer[]
  readonly keys: Buffer[]
}
