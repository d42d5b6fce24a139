export type CleanRequest = never;
