/** Tells the user how the load goes. */
export interface Reporter {
  /** Called if something in the file has no effect. */
  warn(text: string): void
  /** Called with a remark on a file of records, such as that its title is skipped. */
  note(text: string): void
  /** Called between the chunks of a file, with the share of its bytes that is read. */
  progress(step: string, percent: number): void
}
