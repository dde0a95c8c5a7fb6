set(LINK pb_ctl_words pb_verbs)
