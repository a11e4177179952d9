/** Declares the parts of a FileDescriptorProto that Ottla uses, as `Messages` reads and writes them. */
import type { MessageValue } from "./decoder.js"

type Maybe<T> = T | undefined

export interface Described {
  readonly name?: Maybe<string>
  readonly options?: Maybe<MessageValue>
}

export interface FieldDescriptor extends Described {
  readonly number?: Maybe<number>
  /** A number, here and in `type`, is a value that the enum does not have. */
  readonly label?: Maybe<string | number>
  readonly type?: Maybe<string | number>
  readonly type_name?: Maybe<string>
  readonly extendee?: Maybe<string>
  readonly default_value?: Maybe<string>
  readonly oneof_index?: Maybe<number>
  readonly json_name?: Maybe<string>
  readonly proto3_optional?: Maybe<boolean>
}

/** `end` is included in an enum, and excluded in a message. */
export interface RangeDescriptor {
  readonly start?: number
  readonly end?: number
  readonly options?: Maybe<MessageValue>
}

export interface Reserving {
  readonly reserved_range: readonly RangeDescriptor[]
  readonly reserved_name: readonly string[]
}

export interface EnumDescriptor extends Described, Reserving {
  readonly value: readonly (Described & { readonly number?: number })[]
}

export interface MessageDescriptor extends Described, Reserving {
  readonly field: readonly FieldDescriptor[]
  readonly extension: readonly FieldDescriptor[]
  readonly nested_type: readonly MessageDescriptor[]
  readonly enum_type: readonly EnumDescriptor[]
  readonly extension_range: readonly RangeDescriptor[]
  readonly oneof_decl: readonly Described[]
}

export interface MethodDescriptor extends Described {
  readonly input_type?: string
  readonly output_type?: string
  readonly client_streaming?: Maybe<boolean>
  readonly server_streaming?: Maybe<boolean>
}

export interface FileDescriptor extends Described {
  readonly package?: Maybe<string>
  readonly syntax?: Maybe<string>
  readonly dependency: readonly string[]
  readonly public_dependency: readonly number[]
  readonly weak_dependency: readonly number[]
  readonly message_type: readonly MessageDescriptor[]
  readonly enum_type: readonly EnumDescriptor[]
  readonly extension: readonly FieldDescriptor[]
  readonly service: readonly (Described & { readonly method: readonly MethodDescriptor[] })[]
}
