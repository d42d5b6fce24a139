import { capitalized } from './format';

/** Returns a decision's explanation for use below `heading`. Opening words that only repeat the heading are removed. */
export function decisionReason(why: string, heading: string): string {
  const [opening = '', name = ''] = /^([^:.]+)[:.]( |$)/.exec(why) ?? [];
  // Any other text may be an error message that starts with the name of an option, so its case is kept.
  return name && capitalized(heading).startsWith(name) ? capitalized(why.slice(opening.length)) : why;
}
