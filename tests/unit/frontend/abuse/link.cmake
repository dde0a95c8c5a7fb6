set(LINK pb_abuse)
