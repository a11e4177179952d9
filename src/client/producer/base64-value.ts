/** A value in base64 that is decoded directly into its batch. This saves the HTTP API a buffer for each record. */
export class Base64Value {
  /** The number of decoded bytes. */
  readonly length: number

  /** `text` must be valid base64. */
  constructor(readonly text: string) {
    this.length = Buffer.byteLength(text, "base64")
  }
}

/** For the field `value` of a record, whose public type does not include this class. */
export const base64Value = (text: string): Uint8Array => new Base64Value(text) as unknown as Uint8Array
