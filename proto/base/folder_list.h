/* Other beginnings of an account's list of folders: values for `after` of the first ReadMailboxes (read.proto).
 *
 * The usual list has the folders, and then the names that are only subscribed. A subscribed name changes its place in
 * it when its folder is made or deleted, so a reader of several pages could miss it or get it twice. In the lists below
 * each subscribed name has one place, with or without a folder. They need LEVEL_FOLDERS: an older node would answer
 * with a page of the usual list. */
#pragma once

#define FOLDER_LIST_SUBSCRIBED 's'         /* all subscribed names */
#define FOLDER_LIST_UNSUBSCRIBED_FIRST 't' /* the folders that are not subscribed, and then all subscribed names */
