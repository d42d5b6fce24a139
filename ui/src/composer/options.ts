// Which options of an add the form shows on the current connection.
import type { NewAdd } from '../bindings/NewAdd';
import { supports } from '../lib/capabilities';
import { libraryOf } from '../lib/libraries.svelte';
import { live } from '../lib/live.svelte';
import { isBullMq } from '../lib/queueId';
import { connectedSystem } from '../lib/system';

export type AddOption = keyof NewAdd;

const NOT_IN_BULL: AddOption[] = ['extend', 'replace', 'keepLastIfActive', 'reschedule'];

/** Returns the options that differ from their defaults. */
export function optionsSetIn(add: NewAdd): AddOption[] {
  const isSet = (value: unknown): boolean =>
    Array.isArray(value) ? value.length > 0 : value !== null && value !== false;
  return (Object.keys(add) as AddOption[]).filter((option) => isSet(add[option]));
}

/** Returns whether the server accepts an option. Generated code can have every option, even if no job can be added. */
export function accepts(option: AddOption, queue: string): boolean {
  if (option === 'reschedule' && connectedSystem(queue) !== 'bullmq') return false;
  if (libraryOf(queue) === 'Bull' && NOT_IN_BULL.includes(option)) return false;
  const server = isBullMq(queue) ? live.overview?.redis : live.overview?.place;
  return !server || !supports('addJobs') || server.addOptions.includes(option);
}
