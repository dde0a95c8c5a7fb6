set(LINK pb_maildir)
