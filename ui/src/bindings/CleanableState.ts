export type CleanableState = never;
